package destination

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

// Resolver is the signature of net.Resolver.LookupHost.
type Resolver = func(ctx context.Context, host string) ([]string, error)

// lookupTimeout limits the DNS lookups that only serve a check, because an API call waits for them.
const lookupTimeout = 2 * time.Second

// Resolve returns an allowed address of host, for a library that opens its own sockets. The caller must dial that
// address and not the name, which could resolve differently the next time. Like net.Dial for UDP, it prefers IPv4.
func (p Policy) Resolve(ctx context.Context, resolve Resolver, host string) (netip.Addr, error) {
	addrs, err := lookup(ctx, resolve, host)
	if err != nil {
		return netip.Addr{}, err
	}
	slices.SortStableFunc(addrs, func(a, b netip.Addr) int { return cmp.Compare(a.BitLen(), b.BitLen()) })
	for _, addr := range addrs {
		if err = p.Check(addr); err == nil {
			return addr, nil
		}
	}
	return netip.Addr{}, err
}

// CheckHost returns a *DeniedError if host is known to have no allowed address, so that an API call can be refused. It
// does not replace the check of each connection. Names are looked up only if the operator has set a list.
func (p Policy) CheckHost(ctx context.Context, resolve Resolver, host string) error {
	if _, err := netip.ParseAddr(host); err != nil && !p.restricted() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if _, err := p.Resolve(ctx, resolve, host); IsDenied(err) {
		return err
	}
	return nil
}

// CheckProxied returns an error unless a proxy may be asked to connect to host. The proxy chooses the address, so all
// of them must be allowed. A name that this node cannot resolve passes only if the operator has set no list.
func (p Policy) CheckProxied(ctx context.Context, resolve Resolver, host string) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addrs, err := lookup(ctx, resolve, host)
	if err != nil && p.restricted() {
		return err
	}
	for _, addr := range addrs {
		if err := p.Check(addr); err != nil {
			return err
		}
	}
	return nil
}

func (p Policy) restricted() bool {
	allow, deny := p.Lists()
	return len(allow)+len(deny) > 0
}

// lookup returns at least one address of host, or an error. As for net.Dial, an empty host is this machine.
func lookup(ctx context.Context, resolve Resolver, host string) (addrs []netip.Addr, err error) {
	if addr, err := netip.ParseAddr(cmp.Or(host, "127.0.0.1")); err == nil {
		return []netip.Addr{addr.Unmap()}, nil
	}
	found, err := resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	for _, text := range found {
		if addr, err := netip.ParseAddr(text); err == nil {
			addrs = append(addrs, addr.Unmap())
		}
	}
	if len(addrs) == 0 {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return addrs, nil
}
