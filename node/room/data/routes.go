package data

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"

	"maille/node/room/disclosure"
	"maille/node/room/media"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// dataTrack is a data track that is either published on this node, or published on another node and subscribed to here.
type dataTrack struct {
	hub  *Hub
	info *livekit.DataTrackInfo
	to   atomic.Pointer[destinations]
	// copies holds the track in each room into which its publisher is forwarded.
	copies atomic.Pointer[[]*dataTrack]
}

// destinations lists the receivers of a data track's packets. It is immutable and is replaced as a whole.
type destinations struct {
	clients []receiver
	nodes   []hop
}

type receiver struct {
	peer *rtc.Peer
	*subscription
}

// hop is a destination node with subscribers, and the next hop toward it.
type hop struct{ to, via string }

type subscription struct {
	from   *roster.Member
	handle uint16
	gate   frameGate
}

type choice struct {
	subscribe bool
	fps       uint32
}

func (t *dataTrack) push(head trackHeader, b []byte) (receivers int) {
	if copies := t.copies.Load(); copies != nil {
		for _, c := range *copies {
			receivers += c.push(head, b)
		}
	}
	to := t.to.Load()
	if to == nil {
		return receivers
	}
	for _, n := range to.nodes {
		t.hub.exchange.Offer(n.to, n.via, &roompb.TrackData{Sid: t.info.Sid, Packet: b})
	}
	now := t.hub.node.Now()
	for _, c := range to.clients {
		if !c.gate.Pass(head.Frame, now) {
			continue
		}
		setHandle(b, c.handle)
		if c.peer.SendData(rtc.DataTrack, b) != nil {
			t.hub.exchange.Drops.Unreachable.Add(1)
		}
	}
	return receivers + len(to.nodes) + len(to.clients)
}

// maxSubs limits a client's data track subscriptions. It leaves most handles unused, so that a handle is not reused for
// another track too soon.
const maxSubs = 4096

// Choose applies a client's subscription request. The client expects a response with the track handles even if nothing
// has changed.
func (c *Client) Choose(u *livekit.UpdateDataSubscription) {
	for _, w := range u.GetUpdates() {
		if !strings.HasSuffix(w.TrackSid, aliasSuffix) && media.MayChoose(c.hub.node, c.choices, w.TrackSid) {
			c.choices[w.TrackSid] = choice{w.Subscribe, w.GetOptions().GetTargetFps()}
		}
	}
	if !c.Update() && len(u.GetUpdates()) > 0 && len(c.subs) > 0 {
		c.sendHandles()
	}
}

func (c *Client) wants(m *roster.Member, sid string) bool {
	info := c.p.Info()
	if m.Info.Identity == info.Identity || !c.hub.discloses(info, disclosure.Media, m, sid) {
		return false
	}
	if w, ok := c.choices[sid]; ok {
		return w.subscribe
	}
	return c.p.Join().AutoSubscribeData
}

func (c *Client) Update() (changed bool) {
	if c.hub.clients[c.p.Info().Identity] != c {
		return false
	}
	want := make(map[string]*roster.Member)
	for _, m := range c.hub.roster.Publishers() {
		for _, info := range m.Info.DataTracks {
			if c.wants(m, info.Sid) {
				want[info.Sid] = m
			}
		}
	}
	for sid := range c.subs {
		if want[sid] == nil {
			delete(c.subs, sid)
			changed = true
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(want)) {
		s := c.subs[sid]
		if s == nil {
			if len(c.subs) >= maxSubs {
				continue
			}
			s = &subscription{handle: c.nextHandle()}
			c.subs[sid], changed = s, true
		}
		s.from = want[sid]
		s.gate.Set(c.choices[sid].fps)
	}
	if changed {
		c.sendHandles()
		c.hub.reroute()
	}
	return changed
}

// nextHandle returns the least recently allocated free handle. The first one is random, because after a takeover or a
// rejoin the Rust core loses a track whose new handle is the old handle of another one.
func (c *Client) nextHandle() uint16 {
	if c.lastHandle == 0 {
		c.lastHandle = uint16(rand.Uint32())
	}
	used := map[uint16]bool{0: true} // 0 is reserved
	for _, s := range c.subs {
		used[s.handle] = true
	}
	for c.lastHandle++; used[c.lastHandle]; {
		c.lastHandle++
	}
	return c.lastHandle
}

func (c *Client) sendHandles() {
	handles := make(map[uint32]*livekit.DataTrackSubscriberHandles_PublishedDataTrack, len(c.subs))
	for sid, s := range c.subs {
		handles[uint32(s.handle)] = &livekit.DataTrackSubscriberHandles_PublishedDataTrack{
			PublisherIdentity: s.from.Info.Identity, PublisherSid: s.from.Info.Sid, TrackSid: sid,
		}
	}
	c.p.Tell(&livekit.DataTrackSubscriberHandles{SubHandles: handles})
}

func (h *Hub) Follow(changes []roster.Change) {
	for _, c := range changes {
		if c.New != nil {
			// Until the session's own node reports when it joined, this is the estimate.
			h.packets.Session(c.New.Info.Sid, h.node.Now())
		}
	}
	has := func(m *roster.Member) bool { return m != nil && len(m.Info.DataTracks) > 0 }
	if slices.ContainsFunc(changes, func(c roster.Change) bool { return has(c.Old) || has(c.New) }) {
		h.tracksSeen = true
		for _, c := range h.clients {
			c.Update()
		}
	}
	h.reroute()
}

// reroute recomputes the destinations of all data tracks and requests remote tracks from their nodes.
func (h *Hub) reroute() {
	if !h.tracksSeen {
		return
	}
	receivers := make(map[string][]receiver) // by sid
	wanted := make(map[string][]string)      // sids by node
	before, remote := *h.remote.Load(), make(map[string]*dataTrack)
	for _, c := range h.clients {
		for sid, s := range c.subs {
			receivers[sid] = append(receivers[sid], receiver{c.down, s})
			if s.from.Node == h.node.Self() || remote[sid] != nil {
				continue
			}
			wanted[s.from.Node] = append(wanted[s.from.Node], sid)
			if remote[sid] = before[sid]; remote[sid] == nil {
				remote[sid] = &dataTrack{hub: h, info: &livekit.DataTrackInfo{Sid: sid}}
			}
		}
	}
	for sid, t := range remote {
		t.to.Store(&destinations{clients: receivers[sid]})
	}
	h.remote.Store(&remote)
	routeLocal := func(identity string, t *dataTrack) {
		t.to.Store(&destinations{clients: receivers[t.info.Sid], nodes: h.hops(h.roster.Get(identity), t.info.Sid)})
	}
	for identity, c := range h.clients {
		for _, t := range c.published {
			routeLocal(identity, t)
		}
	}
	for identity, tracks := range h.forwarded {
		for _, t := range tracks {
			routeLocal(identity, t)
		}
	}
	for node := range h.exchange.Nodes() {
		sids := wanted[node]
		slices.Sort(sids)
		if !slices.Equal(sids, h.requestedFromPeers[node]) {
			h.requestedFromPeers[node] = sids
			h.exchange.Tell(node, &roompb.DataDemand{Sids: sids})
		}
	}
}

func (h *Hub) hops(m *roster.Member, sid string) (out []hop) {
	for node, sids := range h.requestedByPeers {
		if m == nil || !sids[sid] || !slices.ContainsFunc(h.roster.Members(), func(v *roster.Member) bool {
			return v.Node == node && h.discloses(v.Info, disclosure.Media, m, sid)
		}) {
			continue
		}
		if via := h.exchange.NextHop(node); via != "" {
			out = append(out, hop{node, via})
		}
	}
	return out
}

func (h *Hub) Demand(node string, d *roompb.DataDemand) {
	sids := make(map[string]bool, len(d.Sids))
	for _, sid := range d.Sids {
		sids[sid] = true
	}
	h.requestedByPeers[node], h.tracksSeen = sids, true
	h.reroute()
}

func (h *Hub) Renewed(node string) {
	delete(h.requestedFromPeers, node)
	h.reroute()
}
