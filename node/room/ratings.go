package room

import (
	"cmp"
	"maps"
	"slices"

	"maille/node/room/clientview"
	"maille/node/room/liveness"
	"maille/node/room/rating"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// unheardTicks is how long a node must be without a link before clients are told. A redial or a takeover is quicker.
const unheardTicks = 4

// unheardNode is one of the room's nodes that has participants, but no link.
type unheardNode struct {
	ticks  int
	told   int               // the number of its participants that were reported as lost
	before *roompb.Qualities // its own last report
}

// ratings rates the connections of the participants on all nodes.
type ratings struct {
	room *Room

	qualities *rating.Reports
	unheard   map[string]*unheardNode
}

// reportUnheard tells the clients whom they cannot hear, as a lost connection of those participants.
func (rs *ratings) reportUnheard() {
	r := rs.room
	cut := func(node string) bool {
		return r.roster.Count(node) > 0 && !r.env.Linked(node) && !r.tracks.Relayed(node)
	}
	maps.DeleteFunc(rs.unheard, func(node string, u *unheardNode) bool {
		if cut(node) {
			return false
		}
		if u.told > 0 && u.before != nil && r.roster.Count(node) > 0 {
			rs.receiveQualities(node, u.before)
		}
		return true
	})
	for node := range r.exchange.Nodes() {
		if !cut(node) {
			continue
		}
		if rs.unheard[node] == nil {
			rs.unheard[node] = &unheardNode{before: rs.qualities.Of(node)}
		}
		u := rs.unheard[node]
		if u.ticks++; u.ticks < unheardTicks {
			continue
		}
		if lost := rs.lostQualities(node); len(lost.Qualities) != u.told {
			u.told = len(lost.Qualities)
			rs.receiveQualities(node, lost)
		}
	}
}

func (rs *ratings) lostQualities(node string) *roompb.Qualities {
	out := new(roompb.Qualities)
	for _, m := range rs.room.roster.Members() {
		if m.Node == node && !m.Info.GetPermission().GetHidden() {
			out.Qualities = append(out.Qualities, &livekit.ConnectionQualityInfo{
				ParticipantSid: m.Info.Sid, Quality: livekit.ConnectionQuality_LOST, Score: 1,
			})
		}
	}
	return out
}

// receiveQualities passes the changes in a node's report to the clients that list those participants.
func (rs *ratings) receiveQualities(node string, report *roompb.Qualities) {
	all, fresh := rs.qualities.Update(node, report)
	type group struct {
		viewer clientview.Viewer
		behind bool // needs all qualities
	}
	groups := make(map[group][]signal.Conn)
	for _, p := range rs.room.local {
		if p.conn != nil && len(all) > 0 { // otherwise they are sent later
			g := group{p.list.group(), p.clientView.NeedsAllQualities()}
			groups[g] = append(groups[g], p.conn)
		}
	}
	for g, conns := range groups {
		updates := fresh
		if g.behind {
			updates = all
		}
		if listed := rs.listedQualities(updates, g.viewer); len(listed) > 0 {
			signal.WriteStaggered(livekit.Respond(&livekit.ConnectionQualityUpdate{Updates: listed}), conns)
		}
	}
}

func (rs *ratings) listedQualities(
	all []*livekit.ConnectionQualityInfo, to clientview.Viewer,
) (out []*livekit.ConnectionQualityInfo) {
	if !to.Short && !to.Audience {
		return all
	}
	for _, q := range all {
		if m := rs.room.roster.BySid(q.ParticipantSid); m != nil && rs.room.participantView.Lists(to, m.Info.Identity) {
			out = append(out, q)
		}
	}
	return out
}

func (rs *ratings) rateConnections() {
	r := rs.room
	own := &roompb.Qualities{Health: r.health.sampleConnections()}
	inOrder := slices.SortedFunc(maps.Values(r.local), func(a, b *Participant) int {
		return cmp.Compare(a.joinedNS, b.joinedNS)
	})
	for _, p := range inOrder {
		if p.info.Permission.Hidden || !p.session.Active {
			continue
		}
		quality, score := p.stats().Quality()
		info := &livekit.ConnectionQualityInfo{ParticipantSid: p.info.Sid, Quality: quality, Score: score}
		p.tellOwnQuality(info)
		// Nobody watches the audience's bars.
		if r.participantView.Lists(clientview.Viewer{Audience: true}, p.identity) {
			own.Qualities = append(own.Qualities, info)
		}
	}
	if !r.Standby() {
		r.exchange.TellActive(own)
	}
	rs.receiveQualities(r.env.Self(), own)
}

func (p *Participant) stats() rating.Stats {
	s := rating.Stats{Disconnected: !p.session.Connected || p.session.State == liveness.Failing}
	p.publisher.AddStats(&s)
	p.subscriber.AddStats(&s)
	// The loss in receiver reports would include the packets that never reached this node.
	if loss := p.observation.downLoss; loss.Part > 0 {
		s.AddStream(uint64(max(loss.Total-loss.Part, 0)), uint64(loss.Part))
	}
	return s
}
