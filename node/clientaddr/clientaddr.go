// Package clientaddr finds the address of an HTTP client without believing what the client says about itself.
package clientaddr

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// hopLimit is the number of forwarded addresses that are kept. Real requests pass through at most a few proxies.
const hopLimit = 16

// Route lists the addresses that a request passed through, nearest first: the TCP peer, and then X-Forwarded-For from
// right to left. Each address is only as reliable as the host before it.
type Route []netip.Addr

// Of returns the route of a request. It ends before the first entry that is not an address.
func Of(r *http.Request) Route {
	peer, ok := parse(r.RemoteAddr)
	if !ok {
		return nil
	}
	route := Route{peer}
	for _, line := range slices.Backward(r.Header.Values("X-Forwarded-For")) {
		for comma := len(line); comma >= 0; {
			line = line[:comma]
			comma = strings.LastIndexByte(line, ',')
			hop, ok := parse(line[comma+1:])
			if !ok || len(route) > hopLimit {
				return route
			}
			route = append(route, hop)
		}
	}
	return route
}

// parse accepts an address with or without a port, because some load balancers add the client's port.
func parse(s string) (netip.Addr, bool) {
	s = strings.TrimSpace(s)
	addr, err := netip.ParseAddr(s)
	if withPort, portErr := netip.ParseAddrPort(s); portErr == nil {
		addr, err = withPort.Addr(), nil
	}
	return addr.Unmap().WithZone(""), err == nil
}

// Client returns the nearest address that is not a trusted proxy, or the farthest if all are. It returns "" for an
// empty route.
func (r Route) Client(trusted func(netip.Addr) bool) string {
	for i, hop := range r {
		if i == len(r)-1 || !trusted(hop) {
			return hop.String()
		}
	}
	return ""
}

// The longest prefixes that are routed on the internet, so their addresses usually share a path.
const (
	networkBitsIPv4 = 24
	networkBitsIPv6 = 48
)

// Network returns the network prefix of a client's address, or the zero Prefix for the zero Addr.
func Network(addr netip.Addr) netip.Prefix {
	if addr = addr.Unmap(); addr.Is4() {
		return netip.PrefixFrom(addr, networkBitsIPv4).Masked()
	}
	return netip.PrefixFrom(addr, networkBitsIPv6).Masked()
}
