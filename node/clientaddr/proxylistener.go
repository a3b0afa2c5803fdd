package clientaddr

import (
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"maille/node/limits/rejection"
	"maille/relay/fault"
	"maille/relay/leaky"
)

const (
	// headerTimeout allows for several retransmissions on the client's network, because some load balancers send the
	// header only with the client's first bytes.
	headerTimeout = 10 * time.Second
	// pendingLimit caps the connections from proxies that Accept has not returned yet. It matches Linux's default accept
	// queue. The oldest connection is evicted, because refusing the newest would let silent clients lock everyone out.
	pendingLimit = 4096
	// warningInterval keeps a misconfigured proxy, whose every connection fails, from flooding the log.
	warningInterval = time.Minute
)

// listener reads the headers of its connections concurrently.
type listener struct {
	net.Listener
	net      *ProxyProtocolNet
	accepted chan accepted // unbuffered, so that the caller of Accept sets the pace after an error
	warning  leaky.Limiter
	once     sync.Once
	closed   chan struct{}
	wg       sync.WaitGroup

	mu      sync.Mutex // guards pending
	pending []*pending // oldest first
}

type accepted struct {
	conn net.Conn
	err  error
}

// pending is a connection from a proxy that Accept has not returned yet.
type pending struct {
	net.Conn
	evicted chan struct{}
}

func newListener(ln net.Listener, n *ProxyProtocolNet) *listener {
	l := &listener{Listener: ln, net: n, accepted: make(chan accepted), warning: leaky.Every(warningInterval), closed: make(chan struct{})}
	fault.Critical(&l.wg, l.acceptLoop)
	return l
}

func (l *listener) acceptLoop() {
	defer l.evict(0)
	for {
		c, err := l.Listener.Accept()
		if err != nil || !l.net.isProxy(c.RemoteAddr()) {
			if !l.deliver(accepted{c, err}, l.closed) {
				return
			}
			continue
		}
		if l.evict(pendingLimit - 1) {
			l.net.Refused.Add(rejection.Connection)
		}
		p := &pending{Conn: c, evicted: make(chan struct{})}
		l.mu.Lock()
		l.pending = append(l.pending, p)
		l.mu.Unlock()
		unit := l.net.Faults.Unit(fault.Session, func(error) { _ = c.Close() }, "remote", c.RemoteAddr())
		unit.Go(&l.wg, func() { l.admit(p) })
	}
}

// admit passes a connection to Accept if it starts with a valid header, and closes it otherwise.
func (l *listener) admit(p *pending) {
	defer l.remove(p)
	_ = p.SetReadDeadline(time.Now().Add(headerTimeout))
	client, rest, err := readHeader(p)
	if err == nil {
		_ = p.SetReadDeadline(time.Time{})
		l.deliver(accepted{conn: &conn{Conn: p.Conn, client: client, rest: rest}}, p.evicted)
		return
	}
	if !errors.Is(err, errNoData) && !errors.Is(err, net.ErrClosed) {
		l.net.Refused.Add(rejection.Connection)
		if l.warning.Take(time.Now()) {
			l.net.Log.Warn("a trusted proxy sent no valid PROXY protocol header; enable the protocol in the proxy, or remove the port from proxy_protocol",
				"proxy", p.RemoteAddr(), "listener", l.Addr(), "err", err)
		}
	}
	_ = p.Close()
}

// deliver waits for Accept. If cancel is closed first, it closes the connection and returns false.
func (l *listener) deliver(a accepted, cancel <-chan struct{}) bool {
	select {
	case l.accepted <- a:
		return true
	case <-cancel:
		if a.err == nil {
			_ = a.conn.Close()
		}
		return false
	}
}

// evict closes all but the newest keep pending connections, and reports whether it closed any.
func (l *listener) evict(keep int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	excess := max(0, len(l.pending)-keep)
	for _, p := range l.pending[:excess] {
		close(p.evicted)
		_ = p.Close()
	}
	l.pending = slices.Delete(l.pending, 0, excess)
	return excess > 0
}

func (l *listener) remove(p *pending) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.pending, p); i >= 0 {
		l.pending = slices.Delete(l.pending, i, i+1)
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() (err error) {
	l.once.Do(func() {
		close(l.closed)
		err = l.Listener.Close()
		l.wg.Wait()
	})
	return err
}
