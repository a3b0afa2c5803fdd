package sip

import (
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// dialTimeout limits a TLS connection attempt. It is sipgo's default.
const dialTimeout = time.Minute

// chooseAddr returns one of a trunk's resolved addresses that the destination policy allows. It prefers an address
// family in which this node has an address.
func (s *Service) chooseAddr(resolved []netip.Addr) (netip.Addr, error) {
	var allowed []netip.Addr
	var denied error
	for _, a := range resolved {
		if err := s.deps.Destinations.Check(a); err != nil {
			denied = err
		} else {
			allowed = append(allowed, a.Unmap())
		}
	}
	if len(allowed) == 0 {
		return netip.Addr{}, status.Errorf(codes.PermissionDenied, "the trunk's address: %v", denied)
	}
	return allowed[max(0, slices.IndexFunc(allowed, func(a netip.Addr) bool { return a.Is4() == s.address(a).Is4() }))], nil
}

// tlsTransport returns a transport that checks each address before it connects. For TLS, sipgo resolves the trunk's name
// a second time, and DNS can then give another answer than the one that chooseAddr has seen.
func (s *Service) tlsTransport() *sip.TransportTLS {
	configured := trunks(s.cfg.Trunks, nil)
	check := func(_, address string, _ syscall.RawConn) error {
		to, err := netip.ParseAddrPort(address)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(configured, func(t *trunk) bool { return t.lists(to.Addr().Unmap()) }) {
			return nil // the operator chose this address, and inbound calls reconnect to it
		}
		return s.deps.Destinations.Check(to.Addr())
	}
	return &sip.TransportTLS{TransportTCP: &sip.TransportTCP{DialerCreate: func(local net.Addr) net.Dialer {
		return net.Dialer{Timeout: dialTimeout, LocalAddr: local, Control: check}
	}}}
}
