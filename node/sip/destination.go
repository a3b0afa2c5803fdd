package sip

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/limits/destination"
	"maille/node/util/redact"
	"maille/proto/livekit"
)

// maxHops limits the SRV targets and the addresses that are tried for one name. With failoverTimeout for each, the last
// one is still reached within the 32 s that a SIP transaction may take.
const maxHops = 8

// resolver is the part of net.Resolver that locates SIP servers.
type resolver interface {
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// hop is a socket to which a request can be sent.
type hop struct {
	transport string // "UDP", "TCP" or "TLS"
	addr      netip.AddrPort
	name      string // the name that the server's certificate must have; empty without TLS
	// openOnly restricts TCP and TLS to an open connection. Nothing listens on the source port of a connection.
	openOnly bool
}

func newHop(transport string, addr netip.AddrPort, name string) hop {
	h := hop{transport: transport, addr: netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())}
	if transport == "TLS" {
		h.name = name
	}
	return h
}

// flow returns the hop that uses h's connection without ever opening one.
func (h hop) flow() hop {
	return hop{transport: h.transport, addr: h.addr, openOnly: h.transport != "UDP"}
}

// sourceOf returns the hop that leads back to the sender of a request.
func sourceOf(req *sip.Request) hop {
	addr, _ := netip.ParseAddrPort(req.Source()) // sipgo sets it from the socket
	return newHop(req.Transport(), addr, "").flow()
}

// route describes how to reach a trunk outside a dialog.
type route struct {
	transport string
	host      string // as configured in the trunk
	port      int    // 0 if the trunk does not specify a port
	hops      []hop  // in the order in which to try them; never empty
}

// route resolves the address of an outbound trunk. It returns gRPC status errors.
func (s *Service) route(ctx context.Context, t *livekit.SIPOutboundTrunkInfo, check func(netip.Addr) error) (route, error) {
	transport := strings.TrimPrefix(t.Transport.String(), "SIP_TRANSPORT_")
	if t.Transport == livekit.SIPTransport_SIP_TRANSPORT_AUTO {
		if transport = "UDP"; s.cfg.Port == 0 {
			transport = "TLS"
		}
	}
	return s.routeTo(ctx, t.Address, transport, check)
}

// routeTo resolves a host with an optional port to the addresses that pass check.
func (s *Service) routeTo(ctx context.Context, address, transport string, check func(netip.Addr) error) (r route, err error) {
	r = route{host: strings.Trim(address, "[]"), transport: transport}
	if host, port, err := net.SplitHostPort(address); err == nil {
		r.host = host
		if r.port, err = strconv.Atoi(port); err != nil || r.port < 1 || r.port > 65535 {
			return r, status.Errorf(codes.FailedPrecondition, "the trunk's address is %q: set it to host:port", address)
		}
	}
	switch r.hops, err = s.locate(ctx, transport, r.host, uint16(r.port), check); {
	case destination.IsDenied(err):
		return r, status.Errorf(codes.PermissionDenied, "the trunk's address: %v", err)
	case err != nil:
		return r, status.Errorf(codes.FailedPrecondition, "cannot resolve the trunk's address %q: %v", address, redact.ConnectionError(err))
	}
	return r, nil
}

// locate returns the servers of a host that pass check, in the order in which to try them (RFC 3263 section 4.2), or an
// error if there are none. A port of 0 selects the host's SRV records, or else the transport's default port.
func (s *Service) locate(ctx context.Context, transport, host string, port uint16, check func(netip.Addr) error) (hops []hop, err error) {
	targets := []*net.SRV{{Target: host, Port: cmp.Or(port, uint16(sip.DefaultPort(transport)))}}
	if !isIP(host) && port == 0 {
		service, proto := "sip", strings.ToLower(transport)
		if transport == "TLS" {
			service, proto = "sips", "tcp"
		}
		if _, found, _ := s.resolver.LookupSRV(ctx, service, proto, host); len(found) > 0 { // sorted by priority and weight
			targets = found[:min(len(found), maxHops)]
		}
	}
	err = &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	for _, target := range targets {
		addrs, failed := s.lookup(ctx, target.Target)
		err = cmp.Or(failed, err)
		for _, a := range addrs {
			// The certificate must name the SIP domain and not the SRV target, because DNS is not trusted (RFC 5922 section 4).
			h := newHop(transport, netip.AddrPortFrom(a, target.Port), host)
			if denied := check(a); denied != nil {
				err = denied
			} else if len(hops) < maxHops && !slices.Contains(hops, h) {
				hops = append(hops, h)
			}
		}
	}
	if len(hops) == 0 {
		return nil, err
	}
	return hops, nil
}

// lookup returns the addresses of a host. Those of an address family in which this node has an address come first.
func (s *Service) lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a}, nil
	}
	if host = strings.TrimSuffix(host, "."); host == "" { // the SRV target "." means that there is no service (RFC 2782)
		return nil, nil
	}
	all, err := s.resolver.LookupNetIP(ctx, "ip", host)
	var usable, others []netip.Addr
	for _, a := range all {
		if a = a.Unmap(); a.Is4() == s.address(a).Is4() {
			usable = append(usable, a)
		} else {
			others = append(others, a)
		}
	}
	return append(usable, others...), err
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// checkPeer returns an error unless a dialog's Record-Route or Contact header may direct requests to address a. In
// addition to the destination policy, it allows the address with which the dialog was set up, and the networks that the
// configuration lists for the call's trunk. Those count as entries of destinations.allow.
func (c *call) checkPeer(origin, a netip.Addr) error {
	s := c.service
	err := s.deps.Destinations.Check(a)
	if err == nil || a.Unmap() == origin {
		return nil
	}
	for _, t := range trunks(s.cfg.Trunks, nil) {
		if t.SipTrunkId == c.trunk.SipTrunkId && t.lists(a.Unmap()) {
			_, deny := s.deps.Destinations.Lists()
			return destination.Policy{Allow: t.networks, Deny: deny}.Check(a)
		}
	}
	return err
}
