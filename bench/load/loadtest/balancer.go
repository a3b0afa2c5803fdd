package loadtest

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"

	"maille/bench/load/wan"
	"maille/node/config"
)

// balancer is the load balancer for the signalling connections of a region's clients. It prefers nodes in its own
// region, and falls back to other regions when the local nodes have failed. Media does not pass through it.
type balancer struct {
	region *wan.Region
	nodes  func() []*member
	l      net.Listener
	wg     sync.WaitGroup

	mu     sync.Mutex // guards the fields below
	open   map[*member]int
	conns  map[net.Conn]struct{}
	closed bool
}

func newBalancer(r *wan.Region, nodes func() []*member) (*balancer, error) {
	b := &balancer{region: r, nodes: nodes, open: make(map[*member]int), conns: make(map[net.Conn]struct{})}
	if err := r.Do(func() (err error) { b.l, err = net.Listen("tcp4", b.addr()); return err }); err != nil {
		return nil, fmt.Errorf("load balancer for %s: %w", r.Name(), err)
	}
	b.wg.Go(b.accept)
	return b, nil
}

func (b *balancer) addr() string {
	return net.JoinHostPort(b.region.ServerIP(wan.MaxServers), fmt.Sprint(config.Default().Ports.Signal))
}

func (b *balancer) accept() {
	for {
		c, err := b.l.Accept()
		if err != nil {
			return // the listener was closed
		}
		b.wg.Go(func() { b.serve(c) })
	}
}

// serve proxies a client connection to a node until either side closes it.
func (b *balancer) serve(client net.Conn) {
	defer client.Close()
	var failed []*member
	for {
		n := b.pick(failed)
		if n == nil {
			return
		}
		server, err := b.region.Dial(context.Background(), "tcp4", n.signalAddr())
		if err != nil {
			b.release(n)
			failed = append(failed, n)
			continue
		}
		b.proxy(client, server)
		b.release(n)
		return
	}
}

// pick returns the node with the fewest connections from this balancer, preferring its own region. It returns nil if
// all nodes have failed.
func (b *balancer) pick(failed []*member) *member {
	all := b.nodes()
	b.mu.Lock()
	defer b.mu.Unlock()
	var best *member
	for _, n := range all {
		if !n.alive() || slices.Contains(failed, n) {
			continue
		}
		if best == nil || b.cost(n) < b.cost(best) {
			best = n
		}
	}
	if best != nil {
		b.open[best]++
	}
	return best
}

// cost ranks nodes. A node in the same region always ranks ahead of one in another region, whatever its number of
// clients.
func (b *balancer) cost(n *member) int {
	if n.region != b.region {
		return b.open[n] + maxParticipants
	}
	return b.open[n]
}

func (b *balancer) release(n *member) {
	b.mu.Lock()
	b.open[n]--
	b.mu.Unlock()
}

// proxy copies data in both directions until either connection closes.
func (b *balancer) proxy(x, y net.Conn) {
	if !b.add(x, y) {
		_ = y.Close()
		return
	}
	done := make(chan struct{})
	go func() { // returns when either connection is closed; both are closed below
		_, _ = io.Copy(x, y)
		_ = x.Close()
		close(done)
	}()
	_, _ = io.Copy(y, x)
	_ = y.Close()
	_ = x.Close()
	<-done
	b.mu.Lock()
	delete(b.conns, x)
	delete(b.conns, y)
	b.mu.Unlock()
}

// add registers connections to be closed by close. It returns false if the balancer is already closed.
func (b *balancer) add(conns ...net.Conn) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range conns {
		b.conns[c] = struct{}{}
	}
	return !b.closed
}

func (b *balancer) close() {
	_ = b.l.Close()
	b.mu.Lock()
	b.closed = true
	for c := range b.conns {
		_ = c.Close()
	}
	b.mu.Unlock()
	b.wg.Wait()
}
