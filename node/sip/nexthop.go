package sip

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"
)

const (
	// peerLookupTimeout limits the DNS lookups for a Record-Route or Contact header. Phones put names there that do not
	// resolve, and the request can still be sent to the address with which the dialog was set up.
	peerLookupTimeout = 2 * time.Second
	// maxPeers limits the addresses from which one dialog accepts requests: its first proxy, its remote target and two
	// changes of target, with maxHops addresses each.
	maxPeers = 4 * maxHops
)

// path is the part of a dialog's state that determines where its requests are sent.
type path struct {
	target sip.Uri   // the remote party's Contact
	routes []sip.Uri // the route set, nearest proxy first
	// origin is where the server with which the dialog was set up listens: the trunk's address for an outbound call, and
	// the INVITE's source IP with the port of its Via header for an inbound call.
	origin hop
	flow   hop // the socket from which the remote party last sent a request or answered the INVITE
	// direct is true if the phone itself sent the INVITE, so that flow leads to target even through a NAT.
	direct bool
	proven hop // the hop that last worked; zero until then
}

// next returns the URI of the next hop (RFC 3261 section 8.1.2).
func (p path) next() sip.Uri {
	if len(p.routes) > 0 {
		return p.routes[0]
	}
	return p.target
}

// order returns the hops to try for a request, given those to which the next hop's URI resolves. These come first unless
// the flow is known to lead to the same server, or a NAT hides them.
func (p path) order(resolved []hop) (hops []hop) {
	from := p.flow.addr.Addr()
	sameConnection := func(h hop) bool { return p.flow.openOnly && h.addr.Addr() == from }
	reachable := func(h hop) bool { return isPublic(h.addr.Addr()) || !isPublic(from) }
	all := slices.Concat(resolved, []hop{p.flow, p.origin})
	if p.direct || slices.ContainsFunc(resolved, sameConnection) || !slices.ContainsFunc(resolved, reachable) {
		all = slices.Insert(all, 0, p.flow)
	}
	if slices.Contains(all, p.proven) {
		all = slices.Insert(all, 0, p.proven)
	}
	for _, h := range all {
		if !slices.Contains(hops, h) {
			hops = append(hops, h)
		}
	}
	return hops
}

// sharedSpace holds the addresses behind a carrier-grade NAT (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

func isPublic(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !a.IsPrivate() && !sharedSpace.Contains(a)
}

// locatePeer returns the allowed hops for a URI of a dialog. A dialog that was set up over TLS never leaves TLS.
func (c *call) locatePeer(ctx context.Context, origin hop, uri sip.Uri) []hop {
	transport := strings.ToUpper(uri.UriParams.GetOr("transport", origin.transport))
	if origin.transport == "TLS" || uri.IsEncrypted() {
		transport = "TLS"
	}
	host := strings.Trim(uri.UriParams.GetOr("maddr", uri.Host), "[]")
	if c.ua.server.dialogs[transport] == nil || host == "" || uri.Port < 0 || uri.Port > 65535 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerLookupTimeout)
	defer cancel()
	hops, err := c.service.locate(ctx, transport, host, uint16(uri.Port), func(a netip.Addr) error { return c.checkPeer(origin.addr.Addr(), a) })
	if err != nil {
		c.log.Debug("the address in Record-Route or Contact is not used", "err", excerpt(err))
	}
	if len(hops) > 0 && transport == "TLS" && isIP(host) { // certificates rarely list addresses, so try the trunk's name first
		return []hop{newHop(transport, hops[0].addr, cmp.Or(origin.name, host)), hops[0]}
	}
	return hops
}

// hops returns the hops to try for a request along p.
func (c *call) hops(ctx context.Context, p path) []hop {
	return p.order(c.locatePeer(ctx, p.origin, p.next()))
}

// admitPeers accepts requests from the dialog's first proxy and its remote target until the call ends.
func (c *call) admitPeers(d *dialog) {
	p := d.currentPath()
	for _, uri := range slices.Concat(p.routes[:min(1, len(p.routes))], []sip.Uri{p.target}) {
		for _, h := range c.locatePeer(c.ctx, p.origin, uri) {
			c.admitPeer(h.addr.Addr())
		}
	}
}

func (c *call) admitPeer(a netip.Addr) {
	c.peersMu.Lock()
	defer c.peersMu.Unlock()
	if c.ctx.Err() == nil && len(c.peers) < maxPeers && !slices.Contains(c.peers, a) {
		c.peers = append(c.peers, a)
		c.service.dialed.add(a)
	}
}

// releasePeers undoes admitPeer. The call must have been canceled.
func (c *call) releasePeers() {
	c.peersMu.Lock()
	defer c.peersMu.Unlock()
	for _, a := range c.peers {
		c.service.dialed.remove(a)
	}
	c.peers = nil
}

// refreshTarget adopts the Contact of a re-INVITE, an UPDATE or their 2xx response (RFC 3261 section 12.2).
func (c *call) refreshTarget(contact *sip.ContactHeader) {
	if contact == nil || contact.Address.Wildcard {
		return
	}
	moved := false
	c.dialog.update(func(d *dialog) {
		moved = contact.Address.HostPort() != d.path.target.HostPort()
		if d.path.target = *contact.Address.Clone(); moved && len(d.path.routes) == 0 {
			d.path.direct, d.path.proven = false, hop{}
		}
	})
	if moved {
		c.admitPeers(c.dialog)
	}
}
