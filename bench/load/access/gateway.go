package access

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"maille/bench/load/netpath"
	"maille/proto/livekit"
)

const (
	// maxMessageSize is the limit of a signalling message, in bytes, and messageLimit that of those in flight.
	maxMessageSize, messageLimit = 4 << 20, 256
	// setupTimeout limits each handshake.
	setupTimeout = 10 * time.Second
)

// Options configures a Gateway.
type Options struct {
	Line Line
	Seed uint64
	// IP is the local address from which the client sends media.
	IP net.IP
	// Roots verifies the TURN server's certificate. nil means the system's.
	Roots *x509.CertPool
	// Failed is called when media cannot reach the server.
	Failed func(error)
}

// Gateway is one client's line. Its media outlasts a signalling connection, as a resumed session's does.
type Gateway struct {
	Options
	ctx       context.Context
	cancel    context.CancelFunc
	wg        sync.WaitGroup
	addr      net.Addr
	up, down  *direction
	connected atomic.Bool // to any candidate, at any time

	mu         sync.Mutex // guards the fields below
	server     url.URL
	iceServers []*livekit.ICEServer
	ports      map[netip.AddrPort]int // by the server's candidate
}

// Open starts a gateway, which the caller must close.
func Open(o Options) (*Gateway, error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("line %s: %w", o.Line.Name, err)
	}
	g := &Gateway{
		Options: o, addr: listener.Addr(), ports: make(map[netip.AddrPort]int),
		up:   newDirection(o.Line, o.Line.UpMbit, netpath.NewFlow(o.Seed, 0)),
		down: newDirection(o.Line, o.Line.DownMbit, netpath.NewFlow(o.Seed, 1)),
	}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	server := &http.Server{Handler: http.HandlerFunc(g.proxy), ReadHeaderTimeout: setupTimeout}
	context.AfterFunc(g.ctx, func() { _ = server.Close() })
	g.wg.Go(func() { _ = server.Serve(listener) })
	g.wg.Go(func() { g.up.run(g.ctx) })
	g.wg.Go(func() { g.down.run(g.ctx) })
	return g, nil
}

// Close closes all connections. The client must have stopped.
func (g *Gateway) Close() {
	g.cancel()
	g.wg.Wait()
}

// Through makes the gateway lead to a server's WebSocket URL, and returns the URL that the client uses instead.
func (g *Gateway) Through(server string) (string, error) {
	u, err := url.Parse(server)
	if err != nil {
		return "", err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.server = *u
	return "ws://" + g.addr.String(), nil
}

func (g *Gateway) proxy(w http.ResponseWriter, r *http.Request) {
	g.wg.Add(1)
	defer g.wg.Done()
	g.mu.Lock()
	to := g.server.JoinPath(r.URL.Path)
	g.mu.Unlock()
	to.RawQuery = strings.Trim(to.RawQuery+"&"+r.URL.RawQuery, "&")
	sleep(g.ctx, 2*g.Line.RTT) // TCP's handshake, and the upgrade
	server, res, err := websocket.Dial(r.Context(), to.String(), &websocket.DialOptions{
		HTTPHeader: http.Header{"Authorization": r.Header["Authorization"], "User-Agent": r.Header["User-Agent"]},
	})
	if err != nil {
		status := http.StatusBadGateway
		if res != nil {
			status = res.StatusCode
		}
		w.WriteHeader(status)
		return
	}
	defer server.CloseNow()
	client, err := websocket.Accept(w, r, &websocket.AcceptOptions{OriginPatterns: []string{"127.0.0.1:*"}})
	if err != nil {
		return
	}
	g.wg.Go(func() { forward(g, client, server, hideClient) })
	forward(g, server, client, g.replaceServer)
}

// forward delays the messages of one direction, and drops those for which edit returns false. Signalling takes none of
// the line's bandwidth.
func forward[T any, M interface {
	*T
	proto.Message
}](g *Gateway, from, to *websocket.Conn, edit func(M) bool) {
	type message struct {
		sent time.Time
		data []byte
	}
	flying := make(chan message, messageLimit)
	defer close(flying)
	g.wg.Go(func() {
		defer to.CloseNow()
		for m := range flying {
			sleep(g.ctx, g.Line.RTT/2-time.Since(m.sent))
			_ = to.Write(g.ctx, websocket.MessageBinary, m.data) // the other direction notices a failure
		}
	})
	from.SetReadLimit(maxMessageSize)
	for {
		m := M(new(T))
		_, data, err := from.Read(g.ctx)
		if err == nil {
			err = proto.Unmarshal(data, m)
		}
		if err != nil {
			return
		}
		keep := edit(m)
		if keep {
			data, _ = proto.Marshal(m) // it has just been decoded
			flying <- message{time.Now(), data}
		}
	}
}

var candidateLine = regexp.MustCompile(`a=candidate:.*\r\n`)

// hideClient withholds the client's candidates, at which a server could reach it without the line.
func hideClient(m *livekit.SignalRequest) bool {
	for _, d := range []*livekit.SessionDescription{m.GetOffer(), m.GetAnswer()} {
		if d != nil {
			d.Sdp = candidateLine.ReplaceAllString(d.Sdp, "")
		}
	}
	return m.GetTrickle() == nil
}

// replaceServer keeps the ICE servers for the gateway, and gives the client local ports as candidates.
func (g *Gateway) replaceServer(m *livekit.SignalResponse) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if join := m.GetJoin(); join != nil {
		g.iceServers, join.IceServers = join.IceServers, nil
	}
	if resume := m.GetReconnect(); len(resume.GetIceServers()) > 0 {
		g.iceServers, resume.IceServers = resume.IceServers, nil
	}
	for _, d := range []*livekit.SessionDescription{m.GetOffer(), m.GetAnswer()} {
		if d != nil {
			d.Sdp = g.replaceCandidates(d.Sdp)
		}
	}
	trickle := m.GetTrickle()
	if trickle == nil {
		return true
	}
	var init map[string]any
	_ = json.Unmarshal([]byte(trickle.CandidateInit), &init) // an invalid one is dropped
	candidate, _ := init["candidate"].(string)
	local := g.localCandidate(candidate)
	if local == "" {
		return false
	}
	init["candidate"] = local
	text, _ := json.Marshal(init)
	trickle.CandidateInit = string(text)
	return true
}

func (g *Gateway) replaceCandidates(sdp string) string {
	out := candidateLine.ReplaceAllStringFunc(sdp, func(line string) string {
		if local := g.localCandidate(line); local != "" {
			return local + "\r\n"
		}
		return ""
	})
	if len(g.ports) == 0 && strings.Contains(sdp, "a=end-of-candidates") {
		g.fail(errors.New("the server has no IPv4 candidate for its transport"))
	}
	return out
}

// localCandidate returns what stands for a candidate (RFC 8839 section 5.1), or "" if the transport cannot use it. The
// caller holds mu.
func (g *Gateway) localCandidate(candidate string) string {
	var foundation, component, protocol, priority, ip, port string
	_, _ = fmt.Sscan(candidate, &foundation, &component, &protocol, &priority, &ip, &port)
	server, err := netip.ParseAddrPort(ip + ":" + port) // fails for IPv6
	if err != nil || component != "1" || strings.EqualFold(protocol, "tcp") != (g.Line.Transport == TCP) {
		return ""
	}
	if g.ports[server] == 0 {
		conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: g.IP})
		if err != nil {
			g.fail(err)
			return ""
		}
		g.ports[server] = conn.LocalAddr().(*net.UDPAddr).Port
		g.wg.Go(func() { g.servePort(conn, server) })
	}
	return fmt.Sprintf("%s 1 udp %s %s %d typ host", foundation, priority, g.IP, g.ports[server])
}

func (g *Gateway) fail(err error) {
	if g.ctx.Err() == nil {
		g.Failed(fmt.Errorf("line %s: %w", g.Line.Name, err))
	}
}
