package destination

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"

	"maille/mesh"
)

// Dial is the signature of net.Dialer.DialContext.
type Dial = func(ctx context.Context, network, addr string) (net.Conn, error)

// Dialer returns a function that dials through n and fails with a *DeniedError for a forbidden address.
func (p Policy) Dialer(n mesh.Net) Dial {
	return p.Guard(func(ctx context.Context, network, addr string) (net.Conn, error) {
		return n.DialContext(ctx, network, addr)
	})
}

// Guard is Dialer for the DialContext method of a mesh.Net. The host's network checks each address before it sends a
// packet. On any other network, a host name is checked once it has connected.
func (p Policy) Guard(dial Dial) Dial {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if literal, err := netip.ParseAddrPort(addr); err == nil {
			if err := p.Check(literal.Addr()); err != nil {
				return nil, err
			}
		}
		var anyAllowed atomic.Bool // IPv4 and IPv6 are dialed concurrently
		conn, err := dial(mesh.WithDialCheck(ctx, func(a netip.Addr) error {
			err := p.Check(a)
			if err == nil {
				anyAllowed.Store(true)
			}
			return err
		}), network, addr)
		if IsDenied(err) && anyAllowed.Load() { // only the first address's error is reported, and callers never retry a denial
			err = &net.OpError{Op: "dial", Net: network, Err: errors.New("no allowed address of the host is reachable")}
		}
		if err != nil {
			return nil, err
		}
		remote, err := netip.ParseAddrPort(conn.RemoteAddr().String())
		if err != nil {
			err = fmt.Errorf("cannot check the destination: %w", err)
		} else {
			err = p.Check(remote.Addr())
		}
		if err != nil {
			_ = conn.Close()
			return nil, err
		}
		return conn, nil
	}
}
