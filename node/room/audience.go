package room

import (
	"maille/node/room/clientview"
	"maille/node/room/quirks"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A client lists all participants, the foreground of a crowd, or the stage of a webinar; see package clientview. This
// file sends each of them only what concerns its list.

// chooseList decides what a client lists when it gets its first roster from this node.
func (p *Participant) chooseList() {
	p.audience = livekit.InAudience(p.info)
	p.shortRoster = !p.audience && p.quirks.Has(quirks.PageExtensions) && p.room.participantView.Crowded()
}

// followWebinar changes a client's list when it enters or leaves the audience.
func (p *Participant) followWebinar() {
	if p.audience == livekit.InAudience(p.info) || p.conn == nil {
		return
	}
	before := p.viewer()
	p.chooseList()
	if p.audience {
		p.sendUpdates(p.room.participantView.EnterAudience(before))
	} else {
		p.sendRoster()
	}
}

// crowd implements data.Crowd.
type crowd struct{ room *Room }

func (c crowd) Listener(identity string) bool { return c.room.participantView.Listener(identity) }

func (c crowd) Wrote(identity string) bool { return c.room.participantView.Wrote(identity) }

func (c crowd) Crowded() bool { return c.room.participantView.Crowded() }

// Introduce immediately sends a participant's update if it is still queued for the next batch, and adds the participant
// to the lists that omit it.
func (c crowd) Introduce(identity string, wrote bool) {
	r := c.room
	r.sendUpdates(r.participantView.Introduce(identity))
	update, toShort, toAudience := r.participantView.Promote(identity, wrote)
	if toShort {
		r.promoted = append(r.promoted, identity)
	}
	if toAudience {
		r.writeTo(update, func(p *Participant) bool { return p.audience })
	}
}

// sendPromoted adds those who have sent data to the short rosters, once per tick. The page waits for a sender's name.
func (r *Room) sendPromoted() {
	if len(r.promoted) > 0 {
		r.writeTo(r.participantView.Current(r.promoted), func(p *Participant) bool { return p.shortRoster })
		r.promoted = nil
	}
}

func (r *Room) writeTo(updates []clientview.Update, concerns func(*Participant) bool) {
	var to []signal.Conn
	for _, p := range r.local {
		if p.conn != nil && concerns(p) {
			to = append(to, p.conn)
		}
	}
	for _, m := range clientview.Messages(updates, clientview.Viewer{}) {
		signal.WriteAll(m, to)
	}
}

// receiveQualities passes the changes in a node's report to the clients that list those participants.
func (r *Room) receiveQualities(node string, report *roompb.Qualities) {
	all, fresh := r.qualities.Update(node, report)
	type group struct {
		viewer clientview.Viewer
		behind bool // needs all qualities
	}
	groups := make(map[group][]signal.Conn)
	for _, p := range r.local {
		if p.conn != nil && len(all) > 0 { // otherwise they are sent later
			g := group{p.group(), p.clientView.NeedsAllQualities()}
			groups[g] = append(groups[g], p.conn)
		}
	}
	for g, conns := range groups {
		updates := fresh
		if g.behind {
			updates = all
		}
		if listed := r.listedQualities(updates, g.viewer); len(listed) > 0 {
			signal.WriteStaggered(livekit.Respond(&livekit.ConnectionQualityUpdate{Updates: listed}), conns)
		}
	}
}

func (r *Room) listedQualities(
	all []*livekit.ConnectionQualityInfo, to clientview.Viewer,
) (out []*livekit.ConnectionQualityInfo) {
	if !to.Short && !to.Audience {
		return all
	}
	for _, q := range all {
		if m := r.roster.BySid(q.ParticipantSid); m != nil && r.participantView.Lists(to, m.Info.Identity) {
			out = append(out, q)
		}
	}
	return out
}

// tellOwnQuality sends a client its own quality if that has changed, and is not sent to its group.
func (p *Participant) tellOwnQuality(q *livekit.ConnectionQualityInfo) {
	view := p.room.participantView
	if p.conn == nil || view.Lists(p.group(), p.identity) && view.Lists(clientview.Viewer{Audience: true}, p.identity) {
		return
	}
	changed := p.clientView.OwnQuality(q.Quality)
	if changed {
		p.Tell(&livekit.ConnectionQualityUpdate{Updates: []*livekit.ConnectionQualityInfo{q}})
	}
}
