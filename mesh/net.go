package mesh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
)

// Net opens sockets. Network names and addresses follow the conventions of package net. All methods are safe for
// concurrent use.
type Net interface {
	// ListenPacket opens a datagram socket ("udp").
	ListenPacket(network, addr string) (net.PacketConn, error)
	// Listen opens a stream listener ("tcp").
	Listen(network, addr string) (net.Listener, error)
	// DialContext opens a connection. It never uses a proxy.
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// OS is the host's real network. Listen and ListenPacket return *PortInUseError if the port is in use and
// *PortDeniedError if it requires privileges, so that callers can give the operator an actionable message.
var OS Net = osNet{}

// PortInUseError indicates that another process has bound an address.
type PortInUseError struct {
	Network string // "udp" or "tcp"
	Addr    string // as passed to Listen
	Err     error
}

func (e *PortInUseError) Error() string {
	return fmt.Sprintf("%s %s is already in use", e.Network, e.Addr)
}

func (e *PortInUseError) Unwrap() error { return e.Err }

// Port returns the port number, without the host.
func (e *PortInUseError) Port() string { return port(e.Addr) }

// PortDeniedError indicates that this process is not permitted to listen on an address. On most systems this means an
// unprivileged process tried to bind a port below 1024.
type PortDeniedError struct {
	Network string
	Addr    string
	Err     error
}

func (e *PortDeniedError) Error() string {
	return fmt.Sprintf("not allowed to listen on %s %s", e.Network, e.Addr)
}

func (e *PortDeniedError) Unwrap() error { return e.Err }

// Port returns the port number, without the host.
func (e *PortDeniedError) Port() string { return port(e.Addr) }

type osNet struct{}

func (osNet) ListenPacket(network, addr string) (net.PacketConn, error) {
	var c net.PacketConn
	var err error
	withLowPorts(func() { c, err = net.ListenPacket(network, addr) })
	if err != nil {
		return nil, listenError(network, addr, err)
	}
	return c, nil
}

func (osNet) Listen(network, addr string) (net.Listener, error) {
	var l net.Listener
	var err error
	withLowPorts(func() { l, err = net.Listen(network, addr) })
	if err != nil {
		return nil, listenError(network, addr, err)
	}
	return l, nil
}

func (osNet) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	var d net.Dialer
	if check, ok := ctx.Value(dialCheckKey{}).(func(netip.Addr) error); ok {
		d.Control = func(_, resolved string, _ syscall.RawConn) error {
			to, err := netip.ParseAddrPort(resolved)
			if err != nil {
				return err
			}
			return check(to.Addr())
		}
	}
	if ctx.Value(smallSegmentsKey{}) != nil {
		check := d.Control
		d.Control = func(network, resolved string, c syscall.RawConn) error {
			if check == nil {
				return limitSegments(c)
			}
			return errors.Join(check(network, resolved, c), limitSegments(c))
		}
	}
	return d.DialContext(ctx, network, addr)
}

// maxSegment, in bytes, makes TCP packets fit the IPv6 minimum MTU of 1,280.
const maxSegment = 1220

type smallSegmentsKey struct{}

// WithSmallSegments returns a context that makes OS.DialContext open a TCP connection that works through tunnels which
// drop larger packets without reporting it.
func WithSmallSegments(ctx context.Context) context.Context {
	return context.WithValue(ctx, smallSegmentsKey{}, true)
}

type dialCheckKey struct{}

// WithDialCheck returns a context that makes OS.DialContext call check for each resolved address, and skip the
// addresses for which it fails.
func WithDialCheck(ctx context.Context, check func(netip.Addr) error) context.Context {
	return context.WithValue(ctx, dialCheckKey{}, check)
}

func listenError(network, addr string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return &PortInUseError{Network: network, Addr: addr, Err: err}
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		return &PortDeniedError{Network: network, Addr: addr, Err: err}
	}
	return fmt.Errorf("listen %s %s: %w", network, addr, err)
}

func port(addr string) string {
	_, p, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	return p
}
