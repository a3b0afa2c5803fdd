package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// maxAdvertised limits the number of addresses used when a name resolves to many. Each becomes an ICE candidate, and
// clients send connectivity checks to all of them.
const maxAdvertised = 8

// Advertised filters the resolved addresses of Advertise down to those at which other nodes and clients can reach this
// node, preserving their order. If none is left, it returns an *Error that suggests addresses from own, the addresses
// of this machine.
func (c Config) Advertised(resolved, own []netip.Addr) ([]netip.Addr, error) {
	if out := c.dialable(resolved); len(out) > 0 {
		return out, nil
	}
	why := "which no other machine can reach"
	switch {
	case slices.ContainsFunc(resolved, c.reachable):
		why = "which bind " + c.Bind + " does not listen on"
	case slices.ContainsFunc(resolved, netip.Addr.IsLoopback):
		why = "a loopback address that no other machine can reach (see /etc/hosts)"
	}
	// Behind a NAT the correct address is not a local one, so local addresses are only suggested.
	own, hint := c.dialable(own), "for example 192.0.2.10"
	if len(own) > 0 {
		hint = "for example one of this machine's: " + join(own)
	}
	return nil, &Error{
		Origin: c.origin["advertise"],
		Text:   fmt.Sprintf("advertise %q resolves to %s on this machine, %s; set it to an IP address that clients and other nodes can reach, %s", c.Advertise, join(resolved), why, hint),
	}
}

// Candidates returns the addresses for ICE candidates in order of preference: the result of Advertised, AdvertiseExtra
// and, because those may belong to a NAT, the bind address. It omits extra addresses of a family that Bind excludes.
func (c Config) Candidates(advertised []netip.Addr) []netip.Addr {
	out := slices.Clone(advertised)
	for _, s := range append(slices.Clone(c.AdvertiseExtra), c.Bind) {
		a, err := netip.ParseAddr(s)
		if a = a.Unmap(); err == nil && !a.IsUnspecified() && c.listens(a) && !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}

func (v *validation) extraAddresses() {
	if n := len(v.c.AdvertiseExtra); n > maxAdvertised {
		v.invalid("advertise_extra", "has %d addresses, but the limit is %d", n, maxAdvertised)
	}
	for _, s := range v.c.AdvertiseExtra {
		if a, err := netip.ParseAddr(s); err != nil || !v.c.reachable(a) {
			v.invalid("advertise_extra", "%q is not an IP address that clients can reach", s)
		}
	}
}

// dialable returns the addresses in addrs at which this node can be reached, without duplicates.
func (c Config) dialable(addrs []netip.Addr) (out []netip.Addr) {
	for _, a := range addrs {
		if a = a.Unmap(); c.reachable(a) && c.listens(a) && !slices.Contains(out, a) && len(out) < maxAdvertised {
			out = append(out, a)
		}
	}
	return out
}

// reachable reports whether other nodes and clients can dial an address. A loopback address counts as reachable only if
// Bind or Advertise is also loopback, which means that everything runs on this machine.
func (c Config) reachable(a netip.Addr) bool {
	return a.IsGlobalUnicast() || a.IsLoopback() && (c.Dev || loopback(c.Bind) || loopback(c.Advertise))
}

// listens reports whether a socket bound to Bind accepts packets for the address family of a. A socket bound to an IPv4
// address, including 0.0.0.0, does not accept IPv6.
func (c Config) listens(a netip.Addr) bool {
	bind, err := netip.ParseAddr(c.Bind)
	return err != nil || bind == netip.IPv6Unspecified() || bind.Unmap().Is4() == a.Unmap().Is4()
}

func join(addrs []netip.Addr) string {
	var out []string
	for _, a := range addrs {
		out = append(out, a.Unmap().String())
	}
	return strings.Join(out, ", ")
}
