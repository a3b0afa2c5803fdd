package rejection

import (
	"net"
	"net/netip"
	"sync"
)

// maxPerSession is the number of connections per session that are exempt from the per-address limit. A browser opens
// one from each of its addresses to each of the node's addresses, and does so again on an ICE restart.
const maxPerSession = 32

// Listener closes connections that exceed its limits before anything is read from them.
type Listener struct {
	net.Listener
	refused *Counts

	maxTotal, maxPerAddr int

	mu      sync.Mutex // guards the fields below and each connection's owner
	total   int
	byOwner map[any]int // connection count by owner
	// anonymous holds the unauthenticated connections, keyed by remote address. They count against the per-address
	// limit.
	anonymous map[netip.AddrPort]*boundedConn
}

// Listen limits l to total concurrent connections, and to perAddr unauthenticated connections per IP address (0 means
// no limit). A connection is unauthenticated until Authenticated is called for it.
func Listen(l net.Listener, total, perAddr int, refused *Counts) *Listener {
	return &Listener{
		Listener: l, maxTotal: total, maxPerAddr: perAddr, refused: refused,
		byOwner: make(map[any]int), anonymous: make(map[netip.AddrPort]*boundedConn),
	}
}

// Accept returns the next connection that is within the limits.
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
		if l.admit(bounded) {
			return bounded, nil
		}
		l.refused.Add(Connection)
		_ = c.Close()
	}
}

// Authenticated makes the connection from remote count against its session instead of its IP address, so that any
// number of participants can connect from behind one NAT. session is any comparable value.
func (l *Listener) Authenticated(remote netip.AddrPort, session any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.anonymous[remote]; c != nil && l.byOwner[session] < maxPerSession {
		l.disown(c)
		c.owner = session
		l.byOwner[session]++
	}
}

func (l *Listener) admit(c *boundedConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	ip := c.remote.Addr()
	if l.total >= l.maxTotal || l.maxPerAddr > 0 && l.byOwner[ip] >= l.maxPerAddr {
		return false
	}
	l.total++
	l.byOwner[ip]++
	c.owner, l.anonymous[c.remote] = ip, c
	return true
}

func (l *Listener) release(c *boundedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.owner != nil {
		l.total--
		l.disown(c)
	}
}

// disown stops counting a connection against its owner. The caller holds mu.
func (l *Listener) disown(c *boundedConn) {
	if l.byOwner[c.owner]--; l.byOwner[c.owner] == 0 {
		delete(l.byOwner, c.owner)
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
	owner    any // the IP address or session that it counts against; nil once closed
}

func (c *boundedConn) Close() error {
	c.listener.release(c)
	return c.Conn.Close()
}
