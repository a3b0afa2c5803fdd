package media

import (
	"strings"
	"time"

	"maille/node/room/roster"
	"maille/node/room/route"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/backoff"
	"maille/relay/link"
	"maille/relay/track"
)

const (
	// lingerDuration is how long a track stays open without subscribers, so that a new subscriber does not require a
	// new request to another node.
	lingerDuration = 5 * time.Second
	// handoverDuration is how long the old upstream stays open alongside the new one. The track drops duplicate
	// packets.
	handoverDuration = time.Second
)

// remote is a track published on another node, which this node relays to local clients or to other nodes.
type remote struct {
	track      *track.Track
	voice      *audio.Voice // nil for tracks that are not ranked
	gate       *audio.Gate  // nil if voice is nil
	origin     string       // node where it is published
	current    upstream
	old        upstream  // previous upstream, kept open during a handover
	closeOldAt time.Time // when old will be closed
	avoid      map[string]refusal
	served     map[string]bool // nodes that pull the track from this node
	idleSince  time.Time       // when the last sink detached; zero while there are sinks
}

// upstream is a node from which a track is pulled. The zero value means no upstream.
type upstream struct {
	node   string
	source Upstream
	read   link.StreamStats // at the last ReadLinks
}

// refusalBackoff is how long to wait before requesting a track again from a node that refused it. The delay grows only
// for nodes other than the origin, because other routes exist.
var refusalBackoff = backoff.Exponential{Initial: 2 * time.Second, Max: 32 * time.Second}

type refusal struct {
	until time.Time
	count int
}

func (u upstream) ended() bool {
	if u.source == nil {
		return true
	}
	select {
	case <-u.source.Done():
		return true
	default:
		return false
	}
}

func (u *upstream) close() {
	if u.source != nil {
		u.source.Close()
	}
	*u = upstream{}
}

func (r *remote) refusedBy(node string, now time.Time) {
	earlier := 0
	if node != r.origin {
		earlier = r.avoid[node].count
	}
	r.avoid[node] = refusal{now.Add(refusalBackoff.Delay(earlier)), earlier + 1}
}

func (r *remote) close() {
	r.current.close()
	r.old.close()
	r.track.Close()
	if r.voice != nil {
		r.voice.Leave()
	}
}

// acquire returns one codec of another node's track, and starts pulling it if this node is not already doing so.
func (t *Tracks) acquire(m *roster.Member, info *livekit.TrackInfo, id relay.TrackID) *remote {
	if r := t.remote[id]; r != nil {
		r.idleSince = time.Time{}
		return r
	}
	r := &remote{
		track: track.New(id, kindOf(info), m.Mime(string(id))), origin: m.Node,
		avoid: make(map[string]refusal), served: make(map[string]bool),
	}
	if id == sidOf(id) { // a backup codec is not ranked, because it would compete with its primary codec for one slot
		r.voice = t.voiceOf(info, m.Info.Identity, true)
	}
	if r.voice != nil {
		r.gate = audio.NewGate(r.voice, nil)
		r.gate.Mute(info.Muted)
		r.track.SetClassifier(r.gate)
	}
	t.remote[id] = r
	t.route(r, t.exchange.Regions())
	return r
}

func (t *Tracks) route(r *remote, serving map[string][]string) {
	now := t.node.Now()
	ended := r.current.ended()
	if ended && r.current.node != "" {
		if t.node.Linked(r.current.node) {
			r.refusedBy(r.current.node, now) // refused, or the track ended on that node
		}
		r.current.node = ""
	}
	ways := &route.Ways{
		Self: t.node.Self(), Region: t.node.Region(), Origin: r.origin, Serving: serving,
		Linked: t.node.Linked, Avoid: func(node string) bool { return r.avoid[node].until.After(now) },
	}
	via := ways.Upstream()
	if via == r.current.node {
		return
	}
	last := r.current
	if via != "" && via == r.old.node && !r.old.ended() { // the new upstream failed; switch back to the old one
		r.current, r.old = r.old, upstream{}
		r.track.SetSource(r.current.source)
	} else {
		r.current = t.pull(r, via)
		r.old.close()
		if r.current.source != nil && !ended {
			r.old, r.closeOldAt, last = last, now.Add(handoverDuration), upstream{}
		}
	}
	last.close()
	t.revoke(r)
	t.log.Debug("track upstream changed", "track", r.track.ID(), "origin", r.origin, "via", r.current.node)
}

func (t *Tracks) pull(r *remote, node string) upstream {
	if node != "" {
		if source := t.node.Pull(node, t.name, r.track); source != nil {
			t.watch(r, source)
			return upstream{node: node, source: source}
		}
	}
	r.track.SetSource(nil)
	return upstream{}
}

// watch reroutes the track as soon as an upstream ends because of a refusal, a revocation or a lost link.
func (t *Tracks) watch(r *remote, source Upstream) {
	t.Unit.Go(nil, func() { // exits when the upstream ends or the room closes
		<-source.Done()
		t.post(func() {
			if r.current.source == source && t.remote[r.track.ID()] == r {
				t.route(r, t.exchange.Regions())
			}
		})
	})
}

// revoke stops serving the track to nodes that may no longer pull it from this node, because one of them may now be
// upstream of this node.
func (t *Tracks) revoke(r *remote) {
	for node := range r.served {
		if r.current.node == "" ||
			!route.MayServe(r.origin, r.current.node, t.sameRegion(node), t.sameRegion(r.current.node)) {
			delete(r.served, node)
			t.node.Revoke(node, r.track.ID())
		}
	}
}

func (t *Tracks) sameRegion(node string) bool { return t.node.RegionOf(node) == t.node.Region() }

// Route recomputes routes after link changes, and closes tracks that have no subscribers.
func (t *Tracks) Route() {
	if len(t.remote) == 0 {
		return
	}
	now, serving := t.node.Now(), t.exchange.Regions()
	for id, r := range t.remote {
		if r.old.source != nil && !now.Before(r.closeOldAt) {
			r.old.close()
			delete(r.avoid, r.current.node) // the new upstream works; reset its backoff
		}
		switch {
		case r.track.Sinks() > 0 || t.shared.Has(id) || t.awaited(id):
			r.idleSince = time.Time{}
		case r.idleSince.IsZero():
			r.idleSince = now
		case now.Sub(r.idleSince) >= lingerDuration:
			delete(t.remote, id)
			r.close()
			continue
		}
		t.route(r, serving)
	}
}

// awaited reports whether a subscriber of the track is still establishing its media connection, which can be slow
// behind a strict firewall, or still negotiating the subscription, which can be slow on a busy device.
func (t *Tracks) awaited(id relay.TrackID) bool {
	sid, _, _ := strings.Cut(string(id), ":") // the suffix identifies a backup codec
	for s := range t.subscribers {
		sub := s.subs[relay.TrackID(sid)]
		if sub != nil && (s.peer.State() == rtc.Connecting || sub.sub != nil && !sub.sub.Negotiated()) {
			return true
		}
	}
	return false
}

// follow closes tracks that have ended, applies mutes, and reroutes tracks whose publisher has migrated.
func (t *Tracks) follow(c roster.Change) {
	if c.Old == nil {
		return
	}
	for _, old := range c.Old.Tracks {
		id := relay.TrackID(old.Sid)
		r := t.remote[id]
		if r == nil {
			continue
		}
		m, info := t.roster.Track(old.Sid)
		if m != nil && r.gate != nil {
			r.gate.Mute(info.Muted) // the Silent layer also carries what a muted client sends
		}
		switch {
		case m == nil || m.Node == t.node.Self():
			delete(t.remote, id)
			r.close()
		case m.Node != r.origin:
			r.origin = m.Node
			// Earlier requests asked that node to relay the track. Their refusal, which may still be in flight, must not
			// delay a request to the origin.
			delete(r.avoid, m.Node)
			if r.old.close(); r.current.node == m.Node {
				r.current.close()
			}
			t.route(r, t.exchange.Regions())
			t.revoke(r)   // needed even if the route is unchanged
			r.old.close() // the old upstream uses different sequence numbers
		}
	}
}
