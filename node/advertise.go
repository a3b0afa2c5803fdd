package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"maille/node/config"
)

const (
	// lookupTimeout limits one DNS lookup. It leaves time to try two name servers, because a resolver queries the
	// second only after the first has been silent for 5 s (the timeout option in resolv.conf).
	lookupTimeout = 12 * time.Second
	// lookupInterval is how often a starting node retries the lookup of its host name until it resolves.
	lookupInterval = 2 * time.Second
	// lookupLogInterval is how often a starting node logs that it is waiting for DNS.
	lookupLogInterval = time.Minute
)

// Lookup resolves a host name.
type Lookup func(ctx context.Context, host string) ([]netip.Addr, error)

// Advertised returns the addresses at which other nodes and clients reach a node, in the order that the resolver
// returned them. A *config.Error means that the name resolves to no usable address; other errors can be temporary. If
// lookup is nil, the host's resolver is used.
func Advertised(ctx context.Context, cfg config.Config, lookup Lookup) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(cfg.Advertise); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	if lookup == nil {
		lookup = func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, err := lookup(ctx, cfg.Advertise)
	if err == nil && len(found) == 0 {
		err = errors.New("no addresses")
	}
	if err != nil {
		return nil, fmt.Errorf("advertise %q does not resolve; check it with:  getent hosts %s  or use an IP address: %w", cfg.Advertise, cfg.Advertise, err)
	}
	return cfg.Advertised(found, ownAddrs())
}

func ownAddrs() (out []netip.Addr) {
	all, _ := net.InterfaceAddrs()
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			out = append(out, p.Addr())
		}
	}
	return out
}

// awaitAdvertised waits until the node's host name resolves. It gives up only when o.Context is done, because after a
// power failure the name servers may start later than this node.
func awaitAdvertised(o Options, log *slog.Logger) ([]netip.Addr, error) {
	tick := time.NewTicker(lookupInterval)
	defer tick.Stop()
	var logged time.Time
	for {
		addresses, err := Advertised(o.Context, o.Config, o.Lookup)
		if _, permanent := errors.AsType[*config.Error](err); err == nil || permanent {
			return addresses, err
		}
		if time.Since(logged) >= lookupLogInterval {
			log.Warn("this node will start when its name resolves", "err", err)
			logged = time.Now()
		}
		select {
		case <-o.Context.Done():
			return nil, o.Context.Err()
		case <-tick.C:
		}
	}
}
