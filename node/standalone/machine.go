package standalone

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/config"
)

// lookupTimeout limits the lookup of https.domain. After a timeout the node retries the name until it resolves.
const lookupTimeout = 5 * time.Second

// machine holds the properties of the host from which the defaults are derived.
type machine struct {
	hostName  string
	root      bool
	stateHome string // the user's directory for application state; may be empty
	exists    func(path string) bool
	addresses func() []netip.Addr // those of the default route's interface first
	lookup    func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

func thisMachine() machine {
	m := machine{root: os.Geteuid() == 0, exists: exists, addresses: ownAddresses, lookup: net.DefaultResolver.LookupNetIP}
	m.hostName, _ = os.Hostname() // nodeName handles an empty name
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		m.stateHome = dir
	} else if home, err := os.UserHomeDir(); err == nil {
		m.stateHome = filepath.Join(home, ".local", "state")
	}
	return m
}

// exists reports whether path may exist. A path that this user cannot inspect counts as existing.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// advertise returns the default for the advertise setting. It is not stored, because addresses change.
func (m machine) advertise(ctx context.Context, cfg config.Config) string {
	own, err := netip.ParseAddr(cfg.Bind)
	if err != nil || own.IsUnspecified() {
		only4 := own.Is4() // a socket bound to 0.0.0.0 does not accept IPv6
		own = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		all := m.addresses()
		if i := slices.IndexFunc(all, func(a netip.Addr) bool { return a.IsGlobalUnicast() && (a.Is4() || !only4) }); i >= 0 {
			own = all[i]
		}
	}
	if own.IsPrivate() && cfg.HTTPS.Domain != "" && m.mayBePublic(ctx, cfg.HTTPS.Domain) {
		return cfg.HTTPS.Domain // behind a NAT, as on most cloud machines, only DNS knows the public address
	}
	return own.String()
}

// otherFamily returns the default for advertise_extra: an address of the IP family that advertise did not choose,
// preferably a public one.
func (m machine) otherFamily(bind string) []string {
	if a, err := netip.ParseAddr(bind); err == nil && a != netip.IPv6Unspecified() {
		return nil // the sockets accept only one family
	}
	var first, other netip.Addr
	for _, a := range m.addresses() {
		switch {
		case !a.IsGlobalUnicast():
		case !first.IsValid():
			first = a
		case a.Is4() != first.Is4() && (!other.IsValid() || other.IsPrivate() && !a.IsPrivate()):
			other = a
		}
	}
	if !other.IsValid() {
		return nil
	}
	return []string{other.String()}
}

// mayBePublic reports whether a name has a public address, or the name server is unavailable.
func (m machine) mayBePublic(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, err := m.lookup(ctx, "ip", name)
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return !dns.IsNotFound
	}
	return slices.ContainsFunc(found, func(a netip.Addr) bool { return a.IsGlobalUnicast() && !a.IsPrivate() })
}

// ownAddresses lists the addresses of the default route's interface, followed by those of all interfaces.
func ownAddresses() (out []netip.Addr) {
	var addrs []net.Addr
	routes, _ := os.ReadFile("/proc/net/route") // only Linux has it
	if i, err := net.InterfaceByName(defaultInterface(string(routes))); err == nil {
		addrs, _ = i.Addrs()
	}
	all, _ := net.InterfaceAddrs()
	for _, a := range append(addrs, all...) {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			out = append(out, p.Addr())
		}
	}
	return out
}

// defaultInterface returns the interface of the IPv4 default route with the lowest metric, given /proc/net/route.
func defaultInterface(routes string) (name string) {
	const metricColumn, maskColumn = 6, 7
	var best uint64
	for line := range strings.Lines(routes) {
		columns := strings.Fields(line)
		if len(columns) <= maskColumn || columns[maskColumn] != "00000000" {
			continue
		}
		if metric, err := strconv.ParseUint(columns[metricColumn], 10, 32); err == nil && (name == "" || metric < best) {
			name, best = columns[0], metric
		}
	}
	return name
}
