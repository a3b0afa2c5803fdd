package rejection

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"
)

func TestListenerIsBounded(t *testing.T) {
	const each = 8
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var refused Counts
	b := Listen(l, 100, each, &refused)
	defer b.Close()
	var held, dialed []net.Conn
	dial := func() {
		c, err := net.Dial("tcp4", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		dialed = append(dialed, c)
	}
	for range each {
		dial()
		c, err := b.Accept()
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, c)
	}
	dial()
	next := make(chan net.Conn)
	go func() {
		c, _ := b.Accept()
		next <- c
	}()
	turned := dialed[len(dialed)-1]
	_ = turned.SetReadDeadline(time.Now().Add(2 * time.Minute))
	if _, err := turned.Read(make([]byte, 1)); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("one too many: %v", err)
	}
	_ = held[0].Close()
	_ = held[0].Close() // closing twice releases only one slot
	dial()
	held = append(held, <-next)
	for _, c := range append(held, dialed...) {
		_ = c.Close()
	}
	if refused.Of(Connection) != 1 {
		t.Errorf("%d connections counted as turned away", refused.Of(Connection))
	}
	if b.total != 0 || len(b.byOwner) != 0 {
		t.Errorf("%d connections counted after the end", b.total)
	}
}

// natListener is a fake listener whose pending connections all come from one IP address.
type natListener struct {
	net.Listener
	pending int
	last    netip.AddrPort
}

type natConn struct {
	net.Conn
	remote netip.AddrPort
}

func (c natConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }
func (c natConn) Close() error         { return nil }

func (o *natListener) Accept() (net.Conn, error) {
	if o.pending == 0 {
		return nil, net.ErrClosed
	}
	o.pending--
	o.last = netip.AddrPortFrom(netip.MustParseAddr("192.0.2.1"), o.last.Port()+1)
	return natConn{remote: o.last}, nil
}

func TestOnlyUnauthenticatedConnectionsCountPerAddress(t *testing.T) {
	const each, dialed = 8, 500
	for name, tt := range map[string]struct {
		session func(i int) any
		want    int
	}{
		"many participants": {func(i int) any { return i }, dialed},
		"one participant":   {func(int) any { return "greedy" }, maxPerSession + each},
	} {
		o := &natListener{pending: dialed}
		l := Listen(o, 2*dialed, each, nil)
		var held []net.Conn
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			l.Authenticated(o.last, tt.session(len(held)))
			held = append(held, c)
		}
		if len(held) != tt.want {
			t.Errorf("%s: %d connections were accepted, want %d", name, len(held), tt.want)
		}
		for _, c := range held {
			_ = c.Close()
		}
		if l.total+len(l.byOwner)+len(l.anonymous) != 0 {
			t.Errorf("%s: closed connections are still counted", name)
		}
	}
}
