package turn

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/pion/logging"
	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"

	media "maille/node/rtc/rtpio"
)

const (
	realm = "maille"
	// controlQueueSize limits the control messages queued for pion/turn. It allows for a hundred clients joining
	// simultaneously with all their connectivity checks. Clients retransmit dropped messages.
	controlQueueSize = 1024
	// maxMessage limits a client message, in bytes. It fits a 1500-byte datagram in a Send indication (36 bytes of
	// overhead), or a request with a long username.
	maxMessage = 2048
)

// port serves one transport (UDP, TCP or TLS). pion/turn sees it as a net.PacketConn that delivers the control messages
// of all its clients, and as a relay address generator.
type port struct {
	media.NoDeadlines
	server  *Server
	name    string
	local   net.Addr
	control chan *message
	done    chan struct{}
	once    sync.Once
	closer  func() error // closes the socket or listener
	// handling is the message that pion/turn is currently handling. It handles one message at a time.
	handling    atomic.Pointer[message]
	allocations atomic.Int32

	mu            sync.RWMutex // guards the fields below
	clients       map[netip.AddrPort]*client
	lastDummyPort uint16
}

// message is a control message from a client.
type message struct {
	from *client
	b    []byte
	// forbidden is true if the message refers to a peer that the client may not use. It is accessed only by the
	// goroutine that handles the message.
	forbidden bool
}

// open starts pion/turn on a port. On error it closes the socket.
func (s *Server) open(name string, closer func() error) (*port, error) {
	p := &port{
		server: s, name: name, local: s.localAddr(), closer: closer,
		control: make(chan *message, controlQueueSize), done: make(chan struct{}), clients: make(map[netip.AddrPort]*client),
	}
	quiet := logging.NewDefaultLoggerFactory()
	quiet.DefaultLogLevel = logging.LogLevelDisabled
	permits := func(_ net.Addr, ip net.IP) (ok bool) {
		p.sender().do(func() { ok = p.permits(ip) })
		return ok
	}
	_, err := turn.NewServer(turn.ServerConfig{
		Realm: realm, LoggerFactory: quiet, InboundMTU: maxMessage + 1,
		AuthHandler: func(r *turn.RequestAttributes) (username string, key []byte, ok bool) {
			p.sender().do(func() { username, key, ok = p.authenticate(r) })
			return username, key, ok
		},
		PacketConnConfigs: []turn.PacketConnConfig{{PacketConn: p, RelayAddressGenerator: relays{p}, PermissionHandler: permits}},
		QuotaHandler:      func(username, _ string, _ net.Addr) bool { return s.admit(username) },
		EventHandler: turn.EventHandler{
			OnChannelCreated: func(from, _ net.Addr, _, _, _ string, _, peer net.Addr, number uint16) {
				p.onChannel(from, peer, number, true)
			},
			OnChannelDeleted: func(from, _ net.Addr, _, _, _ string, _, peer net.Addr, number uint16) {
				p.onChannel(from, peer, number, false)
			},
		},
	})
	if err != nil {
		return nil, errors.Join(err, closer())
	}
	s.wg.Add(1) // for pion's reader goroutine; released when ReadFrom fails
	s.ports = append(s.ports, p)
	return p, nil
}

// sender returns the client whose message pion/turn is handling.
func (p *port) sender() *client { return p.handling.Load().from }

// authenticate returns the long-term credential key for a username. An expired password remains valid for the client's
// existing allocation, because a meeting can outlast the token that the client joined with.
func (p *port) authenticate(r *turn.RequestAttributes) (string, []byte, bool) {
	password, expired := p.server.cfg.Password(r.Username)
	if expired && r.Method != stun.MethodAllocate {
		a := p.sender().relay.Load()
		expired = a == nil || a.username != r.Username
	}
	if password == "" || expired {
		p.server.count.refuse(credential)
		return "", nil, false
	}
	return r.Username, turn.GenerateAuthKey(r.Username, realm, password), true
}

// permits reports whether the peer in the current message is allowed. A permission covers an IP address, whereas a
// channel also specifies a port. pion/turn does not pass the port, so it is read from the message.
func (p *port) permits(ip net.IP) bool {
	handling := p.handling.Load()
	m := stun.Message{Raw: handling.b}
	var at stun.XORMappedAddress
	addr, _ := netip.AddrFromSlice(ip)
	if m.Decode() == nil && at.GetFromAs(&m, stun.AttrXORPeerAddress) == nil {
		for _, peer := range slices.Concat(p.server.cfg.Peers(), p.server.cfg.Siblings()) {
			if peer.Addr() == addr.Unmap() && (m.Type.Method != stun.MethodChannelBind || int(peer.Port()) == at.Port) {
				return true
			}
		}
	}
	handling.forbidden = true
	p.server.count.refuse(peer)
	return false
}

// bindError is the message type of a ChannelBind error response.
var bindError = stun.NewType(stun.MethodChannelBind, stun.ClassErrorResponse)

// rewriteDenial returns the response to send in place of one from pion/turn. It turns pion's 401 for a channel to a
// forbidden peer into 403 (RFC 8656 section 12.2), because clients would retry a 401 with a new nonce.
func (p *port) rewriteDenial(answer []byte) []byte {
	if binary.BigEndian.Uint16(answer) != bindError.Value() || !p.handling.Load().forbidden {
		return answer
	}
	m := stun.Message{Raw: answer}
	if m.Decode() != nil {
		return answer
	}
	return stun.MustBuild(stun.NewTransactionIDSetter(m.TransactionID), m.Type, stun.CodeForbidden).Raw
}

// onChannel is called when pion/turn creates or deletes a channel.
func (p *port) onChannel(from, to net.Addr, number uint16, open bool) {
	if c := p.client(addrPort(from)); c != nil {
		if a := c.relay.Load(); a != nil {
			c.do(func() { a.bind(addrPort(to), number, open) })
		}
	}
}

func (p *port) client(at netip.AddrPort) *client {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.clients[at]
}

func (p *port) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case m := <-p.control:
		p.handling.Store(m)
		return copy(b, m.b), m.from.net, nil
	case <-p.done:
		p.server.wg.Done()
		return 0, nil, net.ErrClosed
	}
}

func (p *port) WriteTo(b []byte, to net.Addr) (int, error) {
	at := addrPort(to)
	c := p.client(at)
	if m := p.handling.Load(); c == nil && m != nil && m.from.addr == at {
		c = m.from // the client has no allocation, so reply to the message's sender
	}
	if c != nil {
		c.do(func() { c.write(0, p.rewriteDenial(b)) })
	}
	return len(b), nil
}

func (p *port) Close() (err error) {
	p.once.Do(func() {
		close(p.done)
		err = p.closer()
		p.mu.RLock()
		defer p.mu.RUnlock()
		for _, c := range p.clients {
			if c.stream != nil {
				_ = c.stream.raw.Close()
			}
		}
	})
	return err
}

func (p *port) LocalAddr() net.Addr { return p.local }

func addrPort(a net.Addr) netip.AddrPort {
	var at netip.AddrPort
	switch a := a.(type) {
	case *net.UDPAddr:
		at = a.AddrPort()
	case *net.TCPAddr:
		at = a.AddrPort()
	}
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}
