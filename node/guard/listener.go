package guard

import (
	"net"
	"net/netip"
	"sync"
)

// maxPerSession is how many connections of one session do not count against their address. A browser
// opens one from each of its addresses to each of the node's, and again for an ICE restart.
const maxPerSession = 32

// Listener turns connections away beyond its bounds, before anybody reads from them.
type Listener struct {
	net.Listener
	refused *Counts

	most, each int

	mu    sync.Mutex // guards all below, and the owner of each connection
	total int
	from  map[any]int // connections by owner
	// anonymous are the connections that count against their address, by remote address.
	anonymous map[netip.AddrPort]*boundedConn
}

// Listen limits l to total concurrent connections, and to each unauthenticated ones from one IP
// address (0 for no limit). Connections are unauthenticated until a call of Authenticated.
func Listen(l net.Listener, total, each int, refused *Counts) *Listener {
	return &Listener{
		Listener: l, most: total, each: each, refused: refused,
		from: make(map[any]int), anonymous: make(map[netip.AddrPort]*boundedConn),
	}
}

// Accept returns the next connection within the bounds.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		bounded := &boundedConn{Conn: c, listener: l}
		if a, ok := c.RemoteAddr().(*net.TCPAddr); ok {
			bounded.remote = netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), uint16(a.Port))
		}
		if l.enter(bounded) {
			return bounded, nil
		}
		l.refused.Add(Connection)
		_ = c.Close()
	}
}

// Authenticated makes the connection from remote count against its session instead of its IP address,
// so that any number of participants fit behind one NAT. session is any comparable value.
func (l *Listener) Authenticated(remote netip.AddrPort, session any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.anonymous[remote]; c != nil && l.from[session] < maxPerSession {
		l.disown(c)
		c.owner = session
		l.from[session]++
	}
}

func (l *Listener) enter(c *boundedConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	ip := c.remote.Addr()
	if l.total >= l.most || l.each > 0 && l.from[ip] >= l.each {
		return false
	}
	l.total++
	l.from[ip]++
	c.owner, l.anonymous[c.remote] = ip, c
	return true
}

func (l *Listener) exit(c *boundedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.owner != nil {
		l.total--
		l.disown(c)
	}
}

// disown stops counting a connection against its owner. The caller holds mu.
func (l *Listener) disown(c *boundedConn) {
	if l.from[c.owner]--; l.from[c.owner] == 0 {
		delete(l.from, c.owner)
	}
	if l.anonymous[c.remote] == c {
		delete(l.anonymous, c.remote)
	}
	c.owner = nil
}

type boundedConn struct {
	net.Conn
	listener *Listener
	remote   netip.AddrPort
	owner    any // its IP address or its session; nil once it is closed
}

func (c *boundedConn) Close() error {
	c.listener.exit(c)
	return c.Conn.Close()
}
