package gossip

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay/fault"
)

const (
	// rejoinInterval is the average delay between the attempts of all live nodes together to reach an address that is
	// not a member. One success merges both sides of a partition, so each of n nodes makes one attempt in n.
	rejoinInterval = time.Second
	// joinStagger is the longest that an attempt waits for the previous one, whose success may make it unnecessary.
	joinStagger = 100 * time.Millisecond
	// aloneWarnInterval is the minimum interval between warnings that this node has no peers.
	aloneWarnInterval = time.Minute
	// seedWarnDelay is how long a node with no peers waits for a seed to respond before it logs a warning. It allows
	// for one retransmission during the TCP handshake. Without it, a firewall that drops packets would delay the
	// warning by streamTimeout.
	seedWarnDelay = 2500 * time.Millisecond
	// resolveTimeout is the timeout for a DNS lookup.
	resolveTimeout = 2 * time.Second
)

// rejoiner joins the cluster at startup, and again after a network partition. memberlist never contacts nodes it has
// declared dead, so the partition would otherwise never heal. Attempts run concurrently, because each one to a machine
// that is off takes streamTimeout.
type rejoiner struct {
	*Gossip
	// tried is closed once this node has found a peer, or all of its first attempts have failed.
	tried      chan struct{}
	closeTried func()
	dialing    sync.Map // the addresses with an attempt in progress

	mu       sync.Mutex // guards warnedAt
	warnedAt time.Time
}

func newRejoiner(g *Gossip) *rejoiner {
	tried := make(chan struct{})
	return &rejoiner{Gossip: g, tried: tried, closeTried: sync.OnceFunc(func() { close(tried) })}
}

func (r *rejoiner) run() {
	fault.Critical(&r.done, func() {
		r.round(true)
		r.closeTried()
	})
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-time.After(rejoinInterval/2 + rand.N(rejoinInterval)): // so that the nodes do not retry in step
		}
		if rand.N(r.table.size()) == 0 {
			fault.Critical(&r.done, func() { r.round(false) })
		}
	}
}

// round tries once to join each seed and dead node that is not a member, and warns if this node stays alone. It resolves
// the seeds' names every time, because their addresses may change.
func (r *rejoiner) round(first bool) {
	start := time.Now()
	var critical *fault.Unit // recovers nothing, like the rest of gossip
	defer critical.AfterFunc(seedWarnDelay, func() {
		r.warnIfAlone(fmt.Sprintf("no response from seeds %s; check that this node can reach those ports over TCP and UDP", strings.Join(r.knownAddrs(), ", ")))
	}).Stop()

	var attempts sync.WaitGroup
	var why atomic.Pointer[string] // the last failure
	addrs := r.table.deadAddrs()
	for _, seed := range r.cfg.Seeds {
		if _, err := netip.ParseAddrPort(seed); err == nil {
			addrs = append(addrs, r.resolveSeed(seed)...)
		} else {
			fault.Critical(&attempts, func() { r.joinAll(r.resolveSeed(seed), &why) })
		}
	}
	r.joinAll(addrs, &why)
	attempts.Wait()
	// All nodes of a new cluster may start at the same time, so do not warn if the first round fails quickly.
	if reason := why.Load(); reason != nil && (!first || time.Since(start) > rejoinInterval) {
		r.warnIfAlone(*reason)
	}
}

// joinAll starts an attempt for each missing address within rejoinInterval, and waits for them.
func (r *rejoiner) joinAll(addrs []string, why *atomic.Pointer[string]) {
	slices.Sort(addrs)
	addrs = slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return !r.missing(addr) })
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	var attempts sync.WaitGroup
	defer attempts.Wait()
	for _, addr := range addrs {
		if r.ctx.Err() != nil || !r.missing(addr) {
			continue
		}
		if _, busy := r.dialing.LoadOrStore(addr, true); busy {
			continue
		}
		done := make(chan struct{})
		fault.Critical(&attempts, func() {
			defer close(done)
			defer r.dialing.Delete(addr)
			if err := r.join(addr); err != nil {
				why.Store(new(r.explain(addr, err)))
			}
		})
		select {
		case <-done:
		case <-time.After(min(joinStagger, rejoinInterval/time.Duration(len(addrs)))):
		}
	}
}

func (r *rejoiner) missing(addr string) bool { return addr != r.Addr() && !r.table.isAliveAt(addr) }

func (r *rejoiner) join(addr string) error {
	if _, err := r.list.Join([]string{addr}); err != nil {
		r.log.Debug("gossip: join failed", "addr", addr, "err", err)
		if r.cfg.OtherKeys != nil && isKeyMismatch(err) {
			r.cfg.OtherKeys(addr)
		}
		return err
	}
	if r.table.size() > 1 {
		r.closeTried()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.warnedAt = time.Time{}
	}
	return nil
}

func (r *rejoiner) warnIfAlone(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.table.size() == 1 && r.ctx.Err() == nil && time.Since(r.warnedAt) > aloneWarnInterval {
		r.warnedAt = time.Now()
		r.log.Warn("this node has no peers: " + why)
	}
}

// knownAddrs returns the configured seeds or, if there are none, the remembered addresses.
func (g *Gossip) knownAddrs() []string {
	if len(g.cfg.Seeds) > 0 {
		return g.cfg.Seeds
	}
	return slices.Sorted(maps.Values(g.cfg.Remembered))
}

// isKeyMismatch reports whether err means that the peer uses different keys. memberlist only exposes this in the error
// text.
func isKeyMismatch(err error) bool { return strings.Contains(err.Error(), "could decrypt") }

// explain returns an actionable message for a seed that could not be joined.
func (g *Gossip) explain(addr string, err error) string {
	text := err.Error()
	switch {
	case isKeyMismatch(err):
		return fmt.Sprintf("seed %s uses different gossip_keys from this node", addr)
	case strings.Contains(text, "refused"):
		return fmt.Sprintf("seed %s refused the connection; check that the node is running and that this is its gossip port", addr)
	case strings.Contains(text, "EOF"), strings.Contains(text, "reset"), strings.Contains(text, "broken pipe"):
		return fmt.Sprintf("seed %s does not belong to cluster %q", addr, g.cfg.Cluster)
	}
	return fmt.Sprintf("seed %s is not responding; check that this node can reach that port over TCP and UDP", addr)
}

// resolveSeed returns the addresses of a seed, or none if the lookup fails.
func (g *Gossip) resolveSeed(seed string) (out []string) {
	addrs, err := resolve(g.ctx, g.cfg.Resolve, seed)
	if err != nil {
		g.log.Debug("gossip: seed not found", "seed", seed, "err", err)
	}
	for _, a := range addrs {
		out = append(out, a.String())
	}
	return out
}

// resolve returns the addresses of a host:port whose host is an IP address or a DNS name.
func resolve(ctx context.Context, lookup func(context.Context, string) ([]netip.Addr, error), hostport string) ([]netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(hostport)
	if err != nil {
		return nil, err
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		p, err := netip.ParseAddrPort(net.JoinHostPort(ip.Unmap().String(), port))
		return []netip.AddrPort{p}, err
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	ips, err := lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	var out []netip.AddrPort
	for _, ip := range ips {
		p, err := netip.ParseAddrPort(net.JoinHostPort(ip.Unmap().String(), port))
		if err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	return out, nil
}

func resolveHost(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}
