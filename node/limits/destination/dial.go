package destination

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync/atomic"

	"maille/mesh"
	"maille/relay/fault"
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
		check := p.Check
		if port := portOf(addr); port != 0 && port == portOf(p.Admin) {
			check = p.checkAdminPort
		}
		if literal, err := netip.ParseAddrPort(addr); err == nil {
			if err := check(literal.Addr()); err != nil {
				return nil, err
			}
		}
		var anyAllowed atomic.Bool // IPv4 and IPv6 are dialed concurrently
		conn, err := dial(mesh.WithDialCheck(ctx, func(a netip.Addr) error {
			err := check(a)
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
			err = check(remote.Addr())
		}
		if err != nil {
			_ = conn.Close()
			return nil, err
		}
		return conn, nil
	}
}

// checkAdminPort replaces Check when the destination port is that of the admin service. It also denies this machine's
// loopback addresses, because the admin service trusts connections from the node's own user.
func (p Policy) checkAdminPort(addr netip.Addr) error {
	if addr = addr.Unmap().WithZone(""); addr.IsLoopback() || addr.IsUnspecified() {
		return &DeniedError{addr}
	}
	return p.Check(addr)
}

// portOf returns the port number in "host:port", or 0.
func portOf(addr string) int {
	_, text, _ := net.SplitHostPort(addr)
	port, _ := strconv.Atoi(text)
	return port
}

// InUnit returns a function that dials on behalf of a unit, and fails with fault.ErrPanic if dial panics. An
// http.Transport needs it because it dials on goroutines of its own.
func InUnit(unit *fault.Unit, dial Dial) Dial {
	return func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		if panicked := unit.Do(func() { conn, err = dial(ctx, network, addr) }); panicked != nil {
			return nil, panicked
		}
		return conn, err
	}
}
