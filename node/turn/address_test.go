package turn

import (
	"net"
	"net/netip"
	"testing"

	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
)

// proxied is a listener whose connections all have the same remote address.
type proxied struct {
	net.Listener
	remote netip.AddrPort
}

type proxiedConn struct {
	net.Conn
	remote netip.AddrPort
}

func (l proxied) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return proxiedConn{c, l.remote}, err
}

func (c proxiedConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// Two clients with the same remote address each get their own allocation, in the family of the node's media, and a
// mapped address that Firefox accepts.
func TestClientsBehindProxy(t *testing.T) {
	for remote, want := range map[string][]string{
		"127.0.0.1:5000":     {"192.0.0.8", "192.0.0.8"},
		"[::1]:5000":         {"192.0.0.8", "192.0.0.8"},
		"169.254.7.1:5000":   {"192.0.0.8", "192.0.0.8"},
		"0.0.0.0:5000":       {"192.0.0.8", "192.0.0.8"},
		"10.1.2.3:5000":      {"10.1.2.3", "192.0.0.8"},
		"[2001:db8::9]:5000": {"2001:db8::9", "192.0.0.8"},
	} {
		for _, peer := range []netip.AddrPort{mediaAddr, netip.MustParseAddrPort("[2001:db8::1]:7882")} {
			t.Run(remote+" to "+peer.String(), func(t *testing.T) {
				withFixture(t, func(w *fixture) {
					cfg := w.server.cfg
					cfg.UDP, cfg.TCP, cfg.Certificate = nil, nil, nil
					cfg.Peers = func() []netip.AddrPort { return []netip.AddrPort{peer} }
					cfg.TLS = proxied{must(w.node.Listen("tcp", nodeIP+":5349"))(w.t), netip.MustParseAddrPort(remote)}
					defer must(New(cfg))(w.t).Close()
					var clients []*rawClient
					for i, name := range []string{"ann", "bob"} {
						conn := must(w.client().DialContext(w.t.Context(), "tcp", nodeIP+":5349"))(w.t)
						defer conn.Close()
						c := &rawClient{t: w.t, conn: turn.NewSTUNConn(conn), username: name}
						var mapped stun.XORMappedAddress
						if code := c.allocate(); code != 0 || mapped.GetFrom(c.last) != nil || mapped.IP.String() != want[i] {
							t.Errorf("%s: error %d, mapped address %v, want %s", name, code, mapped, want[i])
						}
						clients = append(clients, c)
					}
					for _, c := range clients {
						if code := c.code(stun.MethodChannelBind, number(0x4000), peerAt(peer)); code != 0 {
							t.Errorf("%s: ChannelBind fails with %d", c.username, code)
						}
					}
				})
			})
		}
	}
}
