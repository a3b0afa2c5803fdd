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
	"time"

	"maille/relay/fault"
)

const (
	// rejoinInterval is the average delay between attempts to reach seeds and dead nodes that are not members.
	// aloneInterval is used instead while this node has no peers.
	rejoinInterval = 10 * time.Second
	aloneInterval  = time.Second
	// aloneWarnInterval is the minimum interval between warnings that this node has no peers.
	aloneWarnInterval = time.Minute
	// seedWarnDelay is how long a node with no peers waits for a seed to respond before it logs a warning. It allows
	// for one retransmission during the TCP handshake. Without it, a firewall that drops packets would delay the
	// warning by streamTimeout for each seed.
	seedWarnDelay = 2500 * time.Millisecond
	// maxRejoinTargets limits the number of addresses tried per attempt, since each may take up to streamTimeout.
	maxRejoinTargets = 3
	// resolveTimeout is the timeout for a DNS lookup.
	resolveTimeout = 2 * time.Second
)

// rejoinLoop joins the cluster at startup, and again after a network partition. memberlist never contacts nodes it has
// declared dead, so the partition would otherwise never heal.
func (g *Gossip) rejoinLoop() {
	first := true
	var warned time.Time
	warn := func(why string) {
		if time.Since(warned) > aloneWarnInterval {
			warned = time.Now()
			g.log.Warn("this node has no peers: " + why)
		}
	}
	for {
		start := time.Now()
		answer := make(chan string, 1)
		fault.Critical(&g.done, func() { answer <- g.joinMissing(first) })
		var why string
		silence := time.NewTimer(seedWarnDelay)
		select {
		case why = <-answer:
		case <-silence.C:
			if g.table.size() == 1 && g.ctx.Err() == nil {
				warn(fmt.Sprintf("no response from seeds %s; check that this node can reach those ports over TCP and UDP", strings.Join(g.knownAddrs(), ", ")))
			}
			why = <-answer
		}
		silence.Stop()
		// All nodes of a new cluster may start at the same time, so do not warn if the first attempt fails quickly.
		if g.table.size() > 1 {
			warned = time.Time{}
		} else if (!first || time.Since(start) > aloneInterval) && why != "" {
			warn(why)
		}
		if first {
			close(g.firstJoinDone)
			first = false
		}
		wait := rejoinInterval
		if g.table.size() == 1 {
			wait = aloneInterval
		}
		// Add jitter so that the nodes of a region do not all retry at the same time.
		wait = wait/2 + rand.N(wait)
		t := time.NewTimer(wait)
		select {
		case <-g.ctx.Done():
			t.Stop()
			return
		case <-t.C:
		}
	}
}

// joinMissing tries to join seeds and dead nodes that are not members. It returns the reason for a failure, or "" if
// all attempts succeeded. Start waits for the first call, which therefore tries remembered nodes only if no seed
// responds.
func (g *Gossip) joinMissing(first bool) (why string) {
	seeds := g.seeds()
	targets := g.table.missingAddrs(seeds, g.Addr())
	rand.Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	remembered := func(addr string) bool { return first && !slices.Contains(seeds, addr) }
	last := slices.DeleteFunc(slices.Clone(targets), func(addr string) bool { return !remembered(addr) })
	targets = append(slices.DeleteFunc(targets, remembered), last...)
	if len(targets) > maxRejoinTargets {
		targets = targets[:maxRejoinTargets]
	}
	for _, addr := range targets {
		if g.ctx.Err() != nil || remembered(addr) && g.table.size() > 1 {
			return ""
		}
		if _, err := g.list.Join([]string{addr}); err != nil {
			g.log.Debug("gossip: join failed", "addr", addr, "err", err)
			why = g.explain(addr, err)
			if g.cfg.OtherKeys != nil && isKeyMismatch(err) {
				g.cfg.OtherKeys(addr)
			}
		}
	}
	return why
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

// seeds returns the addresses of the seeds. It resolves their names on every call, because the addresses may change.
func (g *Gossip) seeds() []string {
	var out []string
	for _, s := range g.cfg.Seeds {
		addrs, err := resolve(g.ctx, g.cfg.Resolve, s)
		if err != nil {
			g.log.Debug("gossip: seed not found", "seed", s, "err", err)
			continue
		}
		for _, a := range addrs {
			out = append(out, a.String())
		}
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
