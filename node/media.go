package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"maille/node/rtc"
	"maille/relay/fault"
)

// followInterval is how often a running node resolves its host name again. Operators who plan to change a DNS record
// usually set a TTL of about a minute.
const followInterval = 30 * time.Second

// mediaPorts runs the WebRTC engine on the media ports, and updates its ICE candidates when the node's DNS records
// change.
type mediaPorts struct {
	opts       Options
	log        *slog.Logger
	faults     *fault.Monitor
	engine     *rtc.Engine
	advertised []netip.Addr    // owned by followAddress after Start
	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	wg         sync.WaitGroup
}

// openMediaPorts adds the sockets and addresses to the engine's configuration.
func openMediaPorts(o Options, advertised []netip.Addr, engine rtc.Config) (*mediaPorts, error) {
	cfg := o.Config
	addr := cfg.BindAddr
	if cfg.Dev { // listen on all addresses, because some browsers gather no ICE candidates on loopback
		addr = func(port int) string { return net.JoinHostPort("", strconv.Itoa(port)) }
	}
	udp, err := o.Net.ListenPacket("udp", addr(cfg.Ports.MediaUDP))
	if err != nil {
		return nil, err
	}
	var tcp net.Listener
	if cfg.Ports.MediaTCP != 0 {
		if tcp, err = o.Net.Listen("tcp", addr(cfg.Ports.MediaTCP)); err != nil {
			return nil, errors.Join(err, udp.Close())
		}
	}
	m := &mediaPorts{opts: o, log: engine.Log, faults: engine.Faults, advertised: advertised}
	engine.UDP, engine.TCP, engine.HostIPs = udp, tcp, m.candidateIPs()
	engine.AllowLoopback = cfg.Dev || net.ParseIP(cfg.Bind).IsLoopback()
	m.engine, err = rtc.NewEngine(engine)
	if err != nil {
		_ = udp.Close() // NewEngine may have closed the sockets already
		if tcp != nil {
			_ = tcp.Close()
		}
		return nil, err
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m, nil
}

func (m *mediaPorts) Start() {
	if len(m.opts.HostIPs) == 0 && net.ParseIP(m.opts.Config.Advertise) == nil {
		m.faults.Loop(m.ctx, &m.wg, "advertised address", m.followAddress)
	}
}

func (m *mediaPorts) Close() error {
	m.cancel()
	m.wg.Wait()
	return m.engine.Close()
}

// followAddress periodically resolves the node's host name, so that new clients receive its current addresses. If a
// lookup fails, the previous addresses stay in use.
func (m *mediaPorts) followAddress() {
	tick := time.NewTicker(followInterval)
	defer tick.Stop()
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-tick.C:
		}
		found, err := Advertised(m.ctx, m.opts.Config, m.opts.Lookup)
		if err != nil || sameAddrs(found, m.advertised) {
			continue
		}
		m.log.Info("this node's addresses changed; new clients use them now, and other nodes after this node restarts", "advertise", m.opts.Config.Advertise, "addresses", found)
		m.advertised = found
		m.engine.SetHostIPs(m.candidateIPs())
	}
}

// sameAddrs compares two address lists regardless of order, because name servers rotate their records.
func sameAddrs(a, b []netip.Addr) bool {
	return slices.Equal(slices.SortedFunc(slices.Values(a), netip.Addr.Compare), slices.SortedFunc(slices.Values(b), netip.Addr.Compare))
}

// candidateIPs returns the addresses for ICE candidates. In dev mode it returns none, and the engine uses the machine's
// own addresses.
func (m *mediaPorts) candidateIPs() (out []net.IP) {
	if len(m.opts.HostIPs) > 0 || m.opts.Config.Dev {
		return m.opts.HostIPs
	}
	for _, a := range m.opts.Config.Candidates(m.advertised) {
		out = append(out, a.AsSlice())
	}
	return out
}
