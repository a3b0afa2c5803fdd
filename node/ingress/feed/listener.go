package feed

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"maille/relay/fault"
)

const (
	// maxConnections limits the connections on one port, and maxPendingPerAddr those from one IP address whose stream
	// key has not been accepted yet.
	maxConnections    = 1024
	maxPendingPerAddr = 16
	// setupTimeout limits the time from a connection to the acceptance of its stream.
	setupTimeout = 10 * time.Second
	// acceptRetryInterval is the pause after a failed accept, as when the process is out of file descriptors.
	acceptRetryInterval = 100 * time.Millisecond
)

// Handler serves one encoder, on its own goroutine. It looks up the stream key, and then calls Accept and Run. If it
// returns without Accept, the encoder is rejected. The connection is closed when it returns.
type Handler = func(ctx context.Context, o *Offer)

// Offer is an encoder that asks to publish.
type Offer struct {
	// Key is the stream key. It is a secret.
	Key    string
	Remote netip.AddrPort

	accept func() (Source, error)
}

// Accept lets the encoder start.
func (o *Offer) Accept() (Source, error) { return o.accept() }

// Listener accepts encoders on one port.
type Listener struct {
	addr    net.Addr
	ctx     context.Context
	stop    func()
	workers sync.WaitGroup
}

// newListener returns a listener whose Close calls closeSocket.
func newListener(addr net.Addr, closeSocket func()) *Listener {
	ctx, cancel := context.WithCancel(context.Background())
	return &Listener{addr: addr, ctx: ctx, stop: func() {
		cancel()
		closeSocket()
	}}
}

// serve runs the work for one connection. A panic ends only that.
func (l *Listener) serve(env Env, fn func()) {
	env.Faults.Unit(fault.Ingress, nil).Go(&l.workers, fn)
}

func (l *Listener) Addr() net.Addr { return l.addr }

// Close cancels the context of the handlers and waits for them.
func (l *Listener) Close() error {
	l.stop()
	l.workers.Wait()
	return nil
}

func addrPortOf(a net.Addr) netip.AddrPort {
	p, _ := netip.ParseAddrPort(a.String()) // TCP and UDP addresses always parse
	return netip.AddrPortFrom(p.Addr().Unmap(), p.Port())
}
