package migrate

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"maille/node/auth"
	"maille/node/config"
)

// Defaults of LiveKit's server.
const defaultRangeStart, defaultRangeEnd = 50000, 60000

var defaultSTUN = []string{"global.stun.twilio.com:3478", "stun.l.google.com:19302", "stun1.l.google.com:19302"}

// stunPort is the default port of STUN (RFC 8489 section 18.6).
const stunPort = "3478"

// internalAddressLimit keeps the bridges of a container host from exceeding the limit of advertise_extra.
const internalAddressLimit = 4

var loopback = netip.MustParseAddr("127.0.0.1")

// mediaPort chooses a port that the firewall already allows.
func (t *translation) mediaPort() {
	from := []string{"rtc.port_range_start", "rtc.port_range_end"}
	first, last := t.count(from[0]), t.count(from[1])
	if a, b := t.portRange("rtc.udp_port"); a != 0 && (first == 0 || last == 0) {
		from, first, last = []string{"rtc.udp_port"}, a, b
	}
	port := int64(t.Config.Ports.MediaUDP)
	switch {
	case first == 0 && t.flag("development"):
		return
	case first == 0:
		first, last = defaultRangeStart, defaultRangeEnd
	}
	if port < first || port > last {
		port = first
	}
	t.set("ports.media_udp", port, from...)
	if last > first {
		t.Notes = append(t.Notes, Note{
			Unnecessary, fmt.Sprintf("UDP ports %d-%d", first, last),
			fmt.Sprintf("all media uses UDP port %d, which must be open; the rest of the range can be closed", port),
		})
	}
}

// moveMeshPorts moves the ports between nodes, which LiveKit does not have, away from those that the input uses.
func (t *translation) moveMeshPorts() {
	c := &t.Config
	used := []int{c.Ports.Signal, c.Ports.MediaTCP, c.Ports.MediaUDP, c.TURN.UDP, c.TURN.TLS, c.SIP.Port, c.SIP.TLS, c.Ingress.RTMP}
	for _, port := range []*int{&c.Ports.Link, &c.Ports.Cluster, &c.Ports.Gossip} {
		for slices.Contains(used, *port) {
			*port++
		}
		used = append(used, *port)
	}
}

func (t *translation) advertise() {
	const nodeIP, external, stun = "rtc.node_ip", "rtc.use_external_ip", "rtc.stun_servers"
	servers := t.list(stun)
	var urls []string
	for i, s := range servers {
		s = strings.TrimPrefix(s, "stun:")
		if _, _, err := net.SplitHostPort(s); err != nil {
			s = net.JoinHostPort(strings.Trim(s, "[]"), stunPort)
		}
		servers[i], urls = s, append(urls, "stun:"+s)
	}
	if len(urls) > 0 {
		t.addICEServers(stun, config.ICEServer{URLs: urls})
	} else {
		servers = defaultSTUN
	}
	switch ips := t.addresses(nodeIP); {
	case t.flag(external):
		t.set("advertise_stun", servers, external)
		if len(ips) > 0 {
			t.note(Attention, "ignored, as in LiveKit, because rtc.use_external_ip is set; --advertise overrides both", nodeIP)
		}
	case len(ips) > 0:
		ip := slices.MinFunc(ips, netip.Addr.Compare) // IPv4 first
		t.set("advertise", ip, nodeIP)
		if extra := slices.DeleteFunc(ips, func(a netip.Addr) bool { return a == ip || !a.IsGlobalUnicast() }); len(extra) > 0 {
			t.set("advertise_extra", extra, nodeIP)
		}
	}
}

// internalAddresses only has an effect if the advertised address replaces the machine's. Clients always get the bind
// address.
func (t *translation) internalAddresses() {
	const key = "rtc.advertise_internal_ip"
	c := &t.Config
	if !t.flag(key) || c.Bind != "" || c.Advertise == "" && c.AdvertiseSTUN == nil {
		return
	}
	extra := slices.Clone(c.AdvertiseExtra)
	for _, a := range t.Addresses {
		if ip := a.IP.String(); a.IP.Is4() && a.IP.IsPrivate() && ip != c.Advertise && !slices.Contains(extra, ip) {
			extra = append(extra, ip)
		}
	}
	if len(extra) > internalAddressLimit {
		extra = extra[:internalAddressLimit]
		t.note(Attention, fmt.Sprintf("clients only get %v of the private addresses; choose others with --advertise-extra", extra), key)
	}
	if len(extra) > 0 {
		t.set("advertise_extra", extra, key)
	}
}

// mediaAddress enforces the interface and IP filters by binding to one address that passes them. It does so even if they
// exclude nothing now, because an interface can appear later.
func (t *translation) mediaAddress() {
	filters := slices.DeleteFunc(
		t.present([]string{"rtc.interfaces.includes", "rtc.interfaces.excludes", "rtc.ips.includes", "rtc.ips.excludes"}), t.isZero)
	if len(filters) == 0 {
		return
	}
	names, notNames := t.list("rtc.interfaces.includes"), t.list("rtc.interfaces.excludes")
	networks, notNetworks := t.networks("rtc.ips.includes"), t.networks("rtc.ips.excludes")
	withLoopback := t.flag("rtc.enable_loopback_candidate")
	var allowed []netip.Addr
	for _, a := range t.Addresses {
		// As in LiveKit, an include list makes the exclude list irrelevant.
		byName := slices.Contains(names, a.Interface) || len(names) == 0 && !slices.Contains(notNames, a.Interface)
		byIP := networks.Contains(a.IP) || len(networks) == 0 && !notNetworks.Contains(a.IP)
		if byName && byIP && (a.IP.IsGlobalUnicast() || a.IP.IsLoopback() && withLoopback) {
			allowed = append(allowed, a.IP)
		}
	}
	if len(allowed) == 0 {
		t.fail(filters[0], "allows none of this machine's addresses; list them with:  ip -brief address  and correct the filter, or replace it with --bind ADDRESS")
		return
	}
	rank := func(ip netip.Addr) int {
		return slices.Index([]bool{ip.String() == t.Config.Advertise, ip.Is4() && isPublic(ip), ip.Is4() && !ip.IsLoopback(), !ip.IsLoopback(), true}, true)
	}
	ip := slices.MinFunc(allowed, func(a, b netip.Addr) int { return cmp.Compare(rank(a), rank(b)) })
	t.set("bind", ip, filters...)
	if len(allowed) > 1 {
		t.note(Attention, fmt.Sprintf("media uses only %s of the allowed addresses %v; choose another with --bind", ip, allowed), filters...)
	}
}

func (t *translation) networks(key string) (out config.Prefixes) {
	for _, s := range t.list(key) {
		if p, err := config.ParseNetwork(s); err != nil {
			t.fail(key, "contains "+strconv.Quote(s)+", which is not a CIDR prefix")
		} else {
			out = append(out, p)
		}
	}
	return out
}

func isPublic(ip netip.Addr) bool { return ip.IsGlobalUnicast() && !ip.IsPrivate() }

func (t *translation) externalOnly() {
	const key = "rtc.external_ip_only"
	if bind, err := netip.ParseAddr(t.Config.Bind); t.flag(key) && t.flag("rtc.use_external_ip") && err == nil && !isPublic(bind) {
		t.note(refused, "the interface or IP filter binds the node to "+t.Config.Bind+", and clients also get that address", key)
	}
}

// signalAddresses translates bind_addresses, which in LiveKit does not apply to media, and development mode.
func (t *translation) signalAddresses() {
	const key, development = "bind_addresses", "development"
	ips, dev := t.addresses(key), t.flag(development)
	if dev && len(t.Config.Keys) == 0 {
		local := !slices.ContainsFunc(ips, func(ip netip.Addr) bool { return !ip.IsLoopback() })
		if local && t.Config.Bind == "" && t.Config.Advertise == "" && t.Config.AdvertiseSTUN == nil {
			t.set("dev", true, development)
			t.set("bind", append(ips, loopback)[0], key)
			return
		}
		t.set("keys", map[string]string{auth.DevKey: auth.DevSecret}, development)
		if len(ips) == 0 {
			ips = []netip.Addr{loopback}
		}
	}
	everywhere := len(ips) == 0 || slices.ContainsFunc(ips, netip.Addr.IsUnspecified)
	switch weak := auth.CheckKeys(t.Config.Keys, false) != nil; {
	case everywhere && dev && weak:
		ips = []netip.Addr{loopback}
		for _, a := range t.Addresses {
			if a.IP.IsPrivate() && a.IP.Is4() && !slices.Contains(ips, a.IP) {
				ips = append(ips, a.IP)
			}
		}
		t.set("signal_bind", ips, key, development)
		t.note(Attention, fmt.Sprintf("an API secret is weak, so signalling listens only on the private addresses %v; anyone who can reach them can join any room", ips), development)
	case everywhere && t.Config.Bind != "":
		t.set("signal_bind", netip.IPv4Unspecified(), key)
	case !everywhere:
		t.set("signal_bind", ips, key)
	}
}
