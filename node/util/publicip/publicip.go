// Package publicip discovers the public address of a machine behind a NAT with STUN binding requests (RFC 8489).
package publicip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/pion/stun/v4"
)

const (
	// answerTimeout is the wait for one server's answer. It is twice the initial RTO of RFC 8489 section 6.2.1.
	answerTimeout = time.Second
	// rounds is how often each server is asked, because a datagram can be lost.
	rounds = 3
	// datagramSize is the largest answer that is read. An answer must fit the path MTU.
	datagramSize = 1500
)

// Dial opens a UDP socket that is connected to a server.
type Dial func(ctx context.Context, server string) (net.Conn, error)

// From returns a Dial that sends from the address bind. Without one it uses IPv4, the family that NATs translate.
func From(bind string) Dial {
	network, dialer := "udp4", new(net.Dialer)
	if ip, err := netip.ParseAddr(bind); err == nil && !ip.IsUnspecified() {
		network, dialer.LocalAddr = "udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 0))
	}
	return func(ctx context.Context, server string) (net.Conn, error) {
		return dialer.DialContext(ctx, network, server)
	}
}

// Discover returns the address that the first of servers to answer sees. Each server is a host and a port.
func Discover(ctx context.Context, dial Dial, servers []string) (netip.Addr, error) {
	errs := make([]error, len(servers))
	for range rounds {
		for i, server := range servers {
			ip, err := ask(ctx, dial, server)
			if err == nil {
				return ip, nil
			} else if ctx.Err() != nil {
				return netip.Addr{}, ctx.Err()
			}
			errs[i] = fmt.Errorf("%s: %w", server, err)
		}
	}
	return netip.Addr{}, errors.Join(errs...)
}

func ask(ctx context.Context, dial Dial, server string) (netip.Addr, error) {
	conn, err := dial(ctx, server)
	if err != nil {
		return netip.Addr{}, err
	}
	defer conn.Close()
	request := stun.MustBuild(stun.TransactionID, stun.BindingRequest)
	if err := conn.SetDeadline(time.Now().Add(answerTimeout)); err != nil {
		return netip.Addr{}, err
	}
	if _, err := conn.Write(request.Raw); err != nil {
		return netip.Addr{}, err
	}
	for buf := make([]byte, datagramSize); ; {
		n, err := conn.Read(buf)
		if err != nil {
			return netip.Addr{}, err
		}
		answer := &stun.Message{Raw: buf[:n]}
		if answer.Decode() != nil || answer.TransactionID != request.TransactionID {
			continue
		}
		var mapped stun.XORMappedAddress
		err = mapped.GetFrom(answer)
		if ip, _ := netip.AddrFromSlice(mapped.IP); err == nil && ip.Unmap().IsGlobalUnicast() {
			return ip.Unmap(), nil
		}
		return netip.Addr{}, errors.New("the answer contains no usable address")
	}
}
