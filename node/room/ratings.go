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

// ratings rates the connections of the participants on all nodes.
type ratings struct {
	room *Room

	qualities *rating.Reports
	unheard   map[string]*unheardNode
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
