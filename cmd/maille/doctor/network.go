package doctor

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"maille/mesh"
	"maille/node/config"
)

func (e *examination) lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	found, err := e.Lookup(ctx, host)
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found, err
}

func (e *examination) dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return e.Net.DialContext(ctx, "tcp", addr)
}

func list(addrs []netip.Addr) string {
	var out []string
	for _, a := range addrs {
		out = append(out, a.String())
	}
	return strings.Join(out, ", ")
}

func (e *examination) dns(ctx context.Context) {
	c := e.cfg
	own, err := e.lookup(ctx, c.Advertise)
	switch {
	case err != nil:
		e.report(Failed, "create its DNS record, or set advertise to an IP address", "advertise: %s does not resolve", c.Advertise)
	case slices.ContainsFunc(own, func(a netip.Addr) bool { return a.IsGlobalUnicast() && !a.IsPrivate() }):
		e.report(OK, "", "clients send media to %s", list(own))
	default:
		e.report(Warning, "if clients are outside this network, set advertise to the public address and forward the ports",
			"clients send media to %s, which is not a public address", list(own))
	}
	public, _ := e.publicHost()
	checked := []string{"", c.Advertise}
	for _, n := range []struct{ key, name string }{{"https.domain", c.HTTPS.Domain}, {"turn.domain", c.TURN.Domain}, {"public_url", public}} {
		if slices.Contains(checked, n.name) {
			continue
		}
		checked = append(checked, n.name)
		found, err := e.lookup(ctx, n.name)
		mine := slices.ContainsFunc(found, func(a netip.Addr) bool { return slices.Contains(own, a) })
		switch {
		case err != nil:
			e.report(Failed, "create an A or AAAA record for it", "%s: %s does not resolve", n.key, n.name)
		case !mine && n.key != "public_url": // public_url usually names a load balancer
			e.report(Warning, "unless a load balancer forwards TCP from there, correct the DNS record or advertise",
				"%s: %s resolves to %s, but this node advertises %s", n.key, n.name, list(found), c.Advertise)
		default:
			e.report(OK, "", "%s resolves to %s", n.name, list(found))
		}
	}
	if name := cmp.Or(public, c.HTTPS.Domain); name != "" && e.Peers > 0 {
		e.entry(ctx, name, own)
	}
}

// entry checks that the host name of a mesh leads to more than this node, whose addresses are own.
func (e *examination) entry(ctx context.Context, name string, own []netip.Addr) {
	found, _ := e.lookup(ctx, name) // dns reports a failure
	for _, a := range found {
		// An address of the other family may be this machine's too, so it does not count as a second node.
		another := slices.ContainsFunc(found, func(b netip.Addr) bool { return b != a && b.Is4() == a.Is4() })
		switch {
		case !slices.Contains(own, a):
			continue
		case !another:
			e.report(Warning, "if apps use this name, give other nodes the same https.domain and add their addresses to its DNS records",
				"single point of entry: %s leads only to this node, so its failure disconnects participants on all nodes", name)
		case name == e.cfg.Advertise:
			e.report(Warning, "set advertise to this machine's own public address", "advertise: %s has several addresses, which may be those of other nodes", name)
		}
		return
	}
}

// publicHost returns the host and port of public_url. The host is empty if it is not set.
func (e *examination) publicHost() (host, port string) {
	u, _ := url.Parse(e.cfg.PublicURL) // the configuration is valid
	return u.Hostname(), cmp.Or(u.Port(), "443")
}

func (e *examination) ports(ctx context.Context) {
	var clients, trunks, nodes []string
	before := len(e.findings)
	for _, l := range e.cfg.Listeners() {
		name := strconv.Itoa(l.Port) + "/" + l.Network
		switch {
		case l.ForNodes:
			nodes = append(nodes, name)
		case strings.HasPrefix(l.Key, "sip."):
			trunks = append(trunks, name)
		case l.Key != "ports.signal" || e.cfg.HTTPS.Domain == "":
			clients = append(clients, name)
		}
		e.port(ctx, l, name)
	}
	healthy := !slices.ContainsFunc(e.findings[before:], func(f Finding) bool { return f.Status != OK })
	if healthy && e.Running {
		e.report(OK, "", "the node is running and listens on its ports")
	} else if healthy {
		e.report(OK, "", "the node is not running, and its ports are free")
	}
	needs := "clients need " + strings.Join(clients, " ")
	if len(trunks) > 0 {
		needs += ", SIP trunks " + strings.Join(trunks, " ") + " " + e.cfg.SIP.MediaPorts + "/udp"
	}
	e.report(OK, "", "firewalls cannot be checked from here: %s, and other nodes %s", needs, strings.Join(nodes, " "))
	for _, seed := range e.cfg.Seeds {
		e.seed(ctx, seed)
	}
}

func (e *examination) port(ctx context.Context, l config.Listener, name string) {
	addr := e.cfg.BindAddr(l.Port)
	if l.Key == "ports.signal" {
		addr = e.cfg.SignalAddrs()[0]
	}
	if e.Running {
		if l.Network != "tcp" {
			return // a UDP port cannot be probed, and binding it could take packets from the node
		}
		conn, err := e.dial(ctx, addr)
		if err != nil && strings.HasPrefix(l.Key, "sip.") && len(e.cfg.SIP.Trunks) == 0 {
			e.report(OK, "", "%s: the node opens %s once a trunk exists, and its configuration has none", l.Key, name)
			return
		}
		if err != nil {
			e.report(Failed, "restart the node if you changed its configuration", "%s: the running node does not listen on %s", l.Key, name)
			return
		}
		_ = conn.Close()
		return
	}
	var socket io.Closer
	var err error
	if l.Network == "tcp" {
		socket, err = e.Net.Listen("tcp", addr)
	} else {
		socket, err = e.Net.ListenPacket("udp", addr)
	}
	_, used := errors.AsType[*mesh.PortInUseError](err)
	_, denied := errors.AsType[*mesh.PortDeniedError](err)
	switch {
	case err == nil:
		_ = socket.Close()
	case used:
		e.report(Failed, "stop that program or change the setting; find it with:  ss -lpn 'sport = :"+strconv.Itoa(l.Port)+"'", "%s: another program uses %s", l.Key, name)
	case denied:
		e.report(Warning, "run this command as root; the Debian package and the container image let the node use the port", "%s: this user may not listen on %s", l.Key, name)
	default:
		e.report(Failed, "set bind to an address of this machine, or remove it", "%s: %v", l.Key, err)
	}
}

func (e *examination) seed(ctx context.Context, seed string) {
	if !e.Running && seed == e.cfg.AdvertiseAddr(e.cfg.Ports.Gossip) {
		return
	}
	cluster, _ := e.cfg.Ports.ClusterAt(seed) // the configuration is valid
	for _, addr := range []string{seed, cluster} {
		conn, err := e.dial(ctx, addr)
		if err != nil {
			e.report(Warning, "start that node, or open the port to this one", "seeds: cannot connect to %s", addr)
			return
		}
		_ = conn.Close()
	}
	e.report(OK, "", "the seed %s accepts connections", seed)
}
