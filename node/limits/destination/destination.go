// Package destination restricts the addresses to which a node connects on behalf of an API request: S3 endpoints,
// webhooks, streams and SIP trunks. It checks the resolved address, so a DNS name cannot bypass it.
package destination

import (
	"errors"
	"net/netip"
)

// Policy holds the settings destinations.allow and destinations.deny. The longest matching prefix decides, and Deny
// wins a tie. An address that matches neither list is allowed only if Allow is empty.
type Policy struct {
	Allow, Deny []netip.Prefix
	// Admin is the value of the setting admin. Its port is always denied on loopback, because the admin service trusts
	// connections from the node's own user.
	Admin string
	// Reloaded returns the lists that replace Allow and Deny. It is nil for a policy that never changes.
	Reloaded func() (allow, deny []netip.Prefix)
}

// Lists returns the allowed and the denied networks that apply now.
func (p Policy) Lists() (allow, deny []netip.Prefix) {
	if p.Reloaded != nil {
		return p.Reloaded()
	}
	return p.Allow, p.Deny
}

// metadata lists the addresses at which cloud providers hand out a machine's credentials. Each is denied unless Allow
// lists that very address.
var metadata = []netip.Prefix{
	netip.MustParsePrefix("169.254.169.254/32"), // AWS, Azure, Google Cloud, OpenStack
	netip.MustParsePrefix("fd00:ec2::254/128"),  // AWS
	netip.MustParsePrefix("169.254.170.2/32"),   // Amazon ECS
	netip.MustParsePrefix("169.254.170.23/32"),  // Amazon EKS
	netip.MustParsePrefix("fd00:ec2::23/128"),   // Amazon EKS
	netip.MustParsePrefix("fd20:ce::254/128"),   // Google Cloud
	netip.MustParsePrefix("169.254.42.42/32"),   // Scaleway
	netip.MustParsePrefix("fd00:42::42/128"),    // Scaleway
}

// nat64 is the prefix in which a NAT64 gateway embeds IPv4 addresses (RFC 6052 section 2.1).
var nat64 = netip.MustParsePrefix("64:ff9b::/96")

// DeniedError is the error for an address that the Policy forbids. Retrying does not help. Its text omits the address,
// so that a caller cannot use it to resolve internal names.
type DeniedError struct{ Addr netip.Addr }

func (*DeniedError) Error() string {
	return "the destination is not allowed; see destinations.allow and destinations.deny in the server's configuration"
}

// IsDenied reports whether err is or wraps a *DeniedError.
func IsDenied(err error) bool {
	_, ok := errors.AsType[*DeniedError](err)
	return ok
}

// Check returns a *DeniedError if addr is forbidden.
func (p Policy) Check(addr netip.Addr) error {
	addr = addr.Unmap().WithZone("")
	if nat64.Contains(addr) {
		addr = netip.AddrFrom4([4]byte(addr.AsSlice()[12:]))
	}
	switch addr { // a connection to the unspecified address reaches this machine
	case netip.IPv4Unspecified():
		addr = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		addr = netip.IPv6Loopback()
	}
	allowed, denied := p.Lists()
	allow, deny := longest(allowed, addr), longest(denied, addr)
	if allow < longest(metadata, addr) || deny >= 0 && deny >= allow || len(allowed) > 0 && allow < 0 {
		return &DeniedError{addr}
	}
	return nil
}

// longest returns the length of the longest prefix that contains addr, or -1.
func longest(prefixes []netip.Prefix, addr netip.Addr) int {
	bits := -1
	for _, p := range prefixes {
		if p.Contains(addr) {
			bits = max(bits, p.Bits())
		}
	}
	return bits
}
