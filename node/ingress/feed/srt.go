package feed

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"time"

	gosrt "github.com/datarhei/gosrt"
	"github.com/datarhei/gosrt/packet"

	"maille/node/ingress/av"
	"maille/node/limits/rejection"
	"maille/node/util/pause"
	"maille/node/util/redact"
	"maille/node/util/srtdial"
	"maille/relay/fault"
)

const (
	// maxSRTBufferPackets limits the packets that wait in a connection's receive buffer, which the library does not. It
	// holds 8 s of latency at 40 Mbit/s. The buffer is checked every srtCheckInterval.
	maxSRTBufferPackets = 32_768
	srtCheckInterval    = 250 * time.Millisecond
	// srtQueuePackets bridges the start of ffmpeg, for 1 s at 40 Mbit/s. Beyond it, the library drops packets.
	srtQueuePackets = 4096
)

func srtConfig() gosrt.Config {
	c := gosrt.DefaultConfig()
	c.PeerIdleTimeout = liveStallTimeout + time.Second // a stall is reported as such, and not as a disconnect
	return c
}

// ListenSRT accepts SRT encoders, which send MPEG-TS, on a UDP address. The library opens the socket itself, on the
// host's network.
func ListenSRT(env Env, addr string, handle Handler) (*Listener, error) {
	// The library sets SO_REUSEADDR, and would share a port that is in use.
	probe, err := env.Net.ListenPacket("udp", addr)
	if err != nil {
		return nil, err
	}
	_ = probe.Close()
	socket, err := gosrt.Listen("srt", addr, srtConfig())
	if err != nil {
		return nil, err
	}
	l, slots := newListener(socket.Addr(), socket.Close), &srtSlots{pending: make(map[netip.Addr]int)}
	unit := env.Faults.Unit(fault.Ingress, nil) // Accept2 parses handshakes, and the next must not wait for a restart
	env.Faults.Loop(l.ctx, &l.workers, "SRT listener", func() {
		for {
			var request gosrt.ConnRequest
			var err error
			switch {
			case unit.Do(func() { request, err = socket.Accept2() }) != nil:
			case err != nil:
				if l.ctx.Err() == nil {
					env.Log.Error("the SRT port has failed; restart the node to reopen it", "error", err)
				}
				return
			case !slots.take(addrPortOf(request.RemoteAddr()).Addr()):
				env.Refused.Add(rejection.Connection)
				request.Reject(packet.REJX_OVERLOAD)
			default:
				l.serve(env, func() { serveSRT(l.ctx, slots, request, handle) })
			}
		}
	})
	return l, nil
}

// srtSlots applies the connection limits. The library's handshake cookie has proven the addresses.
type srtSlots struct {
	mu      sync.Mutex // guards the fields below
	total   int
	pending map[netip.Addr]int
}

func (s *srtSlots) take(addr netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.total >= maxConnections || s.pending[addr] >= maxPendingPerAddr {
		return false
	}
	s.total++
	s.pending[addr]++
	return true
}

// settle stops counting a connection against its address.
func (s *srtSlots) settle(addr netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending[addr]--; s.pending[addr] == 0 {
		delete(s.pending, addr)
	}
}

func (s *srtSlots) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total--
}

func serveSRT(ctx context.Context, slots *srtSlots, request gosrt.ConnRequest, handle Handler) {
	offer := &Offer{Remote: addrPortOf(request.RemoteAddr())}
	settle := sync.OnceFunc(func() { slots.settle(offer.Remote.Addr()) })
	var conn gosrt.Conn
	rejection := packet.REJX_UNAUTHORIZED
	defer func() {
		settle()
		slots.release()
		if conn == nil {
			request.Reject(rejection)
		} else {
			_ = conn.Close()
		}
	}()
	offer.accept = func() (_ Source, err error) {
		settle()
		if conn, err = request.Accept(); err != nil {
			return nil, err
		}
		return srtSource{conn}, nil
	}
	var publishes bool
	switch offer.Key, publishes = parseStreamID(request.StreamId()); {
	case !publishes:
		rejection = packet.REJX_BAD_MODE
	case request.IsEncrypted(): // an ingress has no passphrase
		rejection = packet.REJ_UNSECURE
	default:
		handle(ctx, offer)
	}
}

// parseStreamID returns the stream key in a stream ID, which is a path or has the access control syntax of SRT
// ("#!::r=KEY,m=publish"). publishes is false if the ID asks for another mode.
func parseStreamID(id string) (key string, publishes bool) {
	if decoded, err := url.PathUnescape(id); err == nil {
		id = decoded // older versions of ffmpeg send the URL's parameter as it is
	}
	key, publishes = id, true
	if list, ok := strings.CutPrefix(id, "#!::"); ok {
		key = ""
		for item := range strings.SplitSeq(list, ",") {
			switch name, value, _ := strings.Cut(item, "="); name {
			case "r":
				key = value
			case "m":
				publishes = value == "publish"
			}
		}
	}
	return strings.TrimSpace(key[strings.LastIndex(key, "/")+1:]), publishes
}

type srtSource struct{ conn gosrt.Conn }

func (srtSource) live() bool { return true }

func (s srtSource) read(ctx context.Context, env Env, unit *fault.Unit, emit func(av.Frame) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	unit.Go(&watching, func() {
		for stats := new(gosrt.Statistics); pause.For(ctx, srtCheckInterval); {
			if s.conn.Stats(stats); stats.Instantaneous.PktRecvBuf > maxSRTBufferPackets {
				cancel(errors.New("the SRT receive buffer is full: lower the encoder's latency or bitrate"))
			}
		}
	})
	context.AfterFunc(ctx, func() { _ = s.conn.Close() })
	chunks := make(chan []byte, srtQueuePackets)
	unit.Go(&watching, func() {
		defer close(chunks)
		for {
			p, err := s.conn.ReadPacket()
			if err != nil {
				if !errors.Is(err, io.EOF) {
					cancel(redact.ConnectionError(err))
				}
				return
			}
			select {
			case chunks <- bytes.Clone(p.Data()):
			case <-ctx.Done():
			}
			p.Decommission()
		}
	})
	return (&liveTS{demuxer: demuxer{unit: unit, log: env.Log, emit: emit}, chunks: chunks}).play(ctx)
}

func pullSRT(ctx context.Context, env Env, unit *fault.Unit, u *url.URL, emit func(av.Frame) error) error {
	config, err := srtConfigOf(u)
	if err != nil {
		return err
	}
	addr, err := env.Destinations.Resolve(ctx, env.resolver(), u.Hostname())
	if err != nil {
		return redact.ConnectionError(err)
	}
	conn, err := srtdial.Dial(ctx, net.JoinHostPort(addr.String(), u.Port()), config)
	if failed, ok := errors.AsType[srtdial.HandshakeError](err); ok {
		return failed
	}
	if err != nil {
		return redact.ConnectionError(err)
	}
	defer conn.Close()
	return srtSource{conn}.read(ctx, env, unit, emit)
}

// srtConfigOf reads the settings of a connection from a URL. It takes only those that cannot burden the node.
func srtConfigOf(u *url.URL) (gosrt.Config, error) {
	query := u.RawQuery
	if u.Fragment != "" { // the access control syntax starts with "#", which users rarely escape
		query += "%23" + u.EscapedFragment()
	}
	given, err := url.ParseQuery(query)
	taken := url.Values{}
	for _, name := range []string{"streamid", "passphrase", "pbkeylen", "latency", "rcvlatency"} {
		if given.Has(name) {
			taken[name] = given[name]
		}
	}
	config := srtConfig()
	if cmp.Or(err, config.UnmarshalQuery(taken.Encode()), config.Validate()) != nil || u.Port() == "" || cmp.Or(given.Get("mode"), "caller") != "caller" {
		return config, errors.New("the SRT URL must look like srt://HOST:PORT?streamid=ID, in caller mode, with a passphrase of 10 to 79 characters if it has one")
	}
	return config, nil
}
