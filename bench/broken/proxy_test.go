package broken

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// fault is what a proxy does to a healthy server. All of its functions are optional.
type fault struct {
	// refuse answers signalling connections with an error. age is the time since the first one.
	refuse func(age time.Duration) bool
	drop   func(p packet) bool
	// The packets that delay holds back keep their order.
	delay    func(p packet) time.Duration
	request  func(m *livekit.SignalRequest)
	response func(identity string, m *livekit.SignalResponse)
}

// packet is a datagram between a participant and the server.
type packet struct {
	identity string
	upstream bool
	age      time.Duration
	data     []byte
}

// The first two bytes of a datagram are not encrypted (RFC 7983, and RFC 5761 section 4).
func (p packet) rtp() bool   { return p.data[0]>>6 == 2 && (p.data[1]&0x7f < 64 || p.data[1]&0x7f > 95) }
func (p packet) audio() bool { return p.rtp() && p.data[1]&0x7f == opusPayloadType }
func (p packet) video() bool { return p.rtp() && !p.audio() }
func (p packet) sctp() bool  { return p.data[0] == dtlsApplicationData }

const opusPayloadType, dtlsApplicationData = 111, 23

// proxy stands between the participants and a server, for signalling and for media.
type proxy struct {
	fault
	server *server
	ctx    context.Context
	start  func() time.Time
	wg     sync.WaitGroup
}

// newProxy returns the URL of a proxy that lasts as long as the test.
func newProxy(t *testing.T, s *server, f fault) string {
	p := &proxy{fault: f, server: s, ctx: t.Context(), start: sync.OnceValue(time.Now)}
	front := httptest.NewServer(p)
	t.Cleanup(func() {
		front.Close()
		p.wg.Wait()
	})
	return "ws://" + front.Listener.Addr().String()
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasSuffix(r.URL.Path, "/validate") {
		return
	}
	if age := time.Since(p.start()); p.refuse != nil && p.refuse(age) {
		http.Error(w, "busy", http.StatusServiceUnavailable)
		return
	}
	authorization := r.Header.Get("Authorization")
	back, _, err := websocket.Dial(p.ctx, p.server.url()+r.URL.RequestURI(),
		&websocket.DialOptions{HTTPHeader: http.Header{"Authorization": {authorization}}})
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer back.CloseNow()
	media, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer media.Close()
	front, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	defer front.CloseNow()
	identity := subject(authorization)
	p.wg.Go(func() { p.relayMedia(identity, media) })
	p.wg.Go(func() { forward(p.ctx, front, back, p.editRequest) })
	forward(p.ctx, back, front, func(m *livekit.SignalResponse) bool {
		p.redirectMedia(m, media.LocalAddr().String())
		if p.response != nil {
			p.response(identity, m)
		}
		return true
	})
}

func subject(token string) string {
	var claims struct{ Sub string }
	payload, _ := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	_ = json.Unmarshal(payload, &claims) // the server has accepted the token
	return claims.Sub
}

// editRequest withholds the participant's candidates, so that media cannot bypass the proxy.
func (p *proxy) editRequest(m *livekit.SignalRequest) bool {
	if p.request != nil {
		p.request(m)
	}
	return m.GetTrickle() == nil
}

func (p *proxy) redirectMedia(m *livekit.SignalResponse, to string) {
	candidate := strings.NewReplacer(p.server.ip+" "+mediaPort, strings.Replace(to, ":", " ", 1))
	for _, description := range []*livekit.SessionDescription{m.GetOffer(), m.GetAnswer()} {
		if description != nil {
			description.Sdp = candidate.Replace(description.Sdp)
		}
	}
	if trickle := m.GetTrickle(); trickle != nil {
		trickle.CandidateInit = candidate.Replace(trickle.CandidateInit)
	}
}

// forward copies the messages for which edit returns true, until either connection closes.
func forward[T any, M interface {
	*T
	proto.Message
}](ctx context.Context, from, to *websocket.Conn, edit func(M) bool) {
	defer to.CloseNow()
	from.SetReadLimit(-1)
	for {
		m := M(new(T))
		_, b, err := from.Read(ctx)
		if err != nil || proto.Unmarshal(b, m) != nil {
			return
		}
		if !edit(m) {
			continue
		}
		b, _ = proto.Marshal(m) // it has just been decoded
		if to.Write(ctx, websocket.MessageBinary, b) != nil {
			return
		}
	}
}

// relayMedia relays the datagrams of one participant's peer connections until front is closed.
func (p *proxy) relayMedia(identity string, front *net.UDPConn) {
	late := make(chan func(), 1<<14)
	p.wg.Go(func() {
		for {
			select {
			case send := <-late:
				send()
			case <-p.ctx.Done():
				return
			}
		}
	})
	relay := func(upstream bool, b []byte, write func([]byte)) {
		switch one := (packet{identity, upstream, time.Since(p.start()), b}); {
		case p.drop != nil && p.drop(one):
		case p.delay != nil && p.delay(one) > 0:
			due, data := time.Now().Add(p.delay(one)), bytes.Clone(b)
			late <- func() {
				time.Sleep(time.Until(due))
				write(data)
			}
		default:
			write(b)
		}
	}
	backs, b := make(map[netip.AddrPort]net.Conn), make([]byte, 2048)
	for {
		n, client, err := front.ReadFromUDPAddrPort(b)
		if err != nil {
			return
		}
		if backs[client] == nil {
			back, err := net.Dial("udp4", net.JoinHostPort(p.server.ip, mediaPort))
			if err != nil {
				return
			}
			defer back.Close()
			backs[client] = back
			p.wg.Go(func() {
				b := make([]byte, 2048)
				for n, err := back.Read(b); err == nil; n, err = back.Read(b) {
					relay(false, b[:n], func(b []byte) { _, _ = front.WriteToUDPAddrPort(b, client) })
				}
			})
		}
		back := backs[client]
		relay(true, b[:n], func(b []byte) { _, _ = back.Write(b) })
	}
}
