package room

import (
	"maille/node/room/clientview"
	"maille/proto/livekit"
)

// A client lists all participants, the foreground of a crowd, or the stage of a webinar; see package clientview. This
// file sends each of them only what concerns its list.

// crowd implements data.Crowd.
type crowd struct{ room *Room }

func (c crowd) Listener(identity string) bool { return c.room.participantView.Listener(identity) }

func (c crowd) Wrote(identity string) bool { return c.room.participantView.Wrote(identity) }

func (c crowd) Crowded() bool { return c.room.participantView.Crowded() }

// Introduce immediately sends a participant's update if it is still queued for the next batch, and adds the participant
// to the lists that omit it.
func (c crowd) Introduce(identity string, wrote bool) {
	r := c.room
	r.updates.send(r.participantView.Introduce(identity))
	update, toShort, toAudience := r.participantView.Promote(identity, wrote)
	if toShort {
		r.updates.promoted = append(r.updates.promoted, identity)
	}
	if toAudience {
		r.updates.writeTo(update, func(p *Participant) bool { return p.list.audience })
	}
}

// tellOwnQuality sends a client its own quality if that has changed, and is not sent to its group.
func (p *Participant) tellOwnQuality(q *livekit.ConnectionQualityInfo) {
	view := p.room.participantView
	if p.conn == nil || view.Lists(p.list.group(), p.identity) && view.Lists(clientview.Viewer{
		Audience: true,
	}, p.identity) {
		return
	}
	changed := p.clientView.OwnQuality(q.Quality)
	if changed {
		p.Tell(&livekit.ConnectionQualityUpdate{Updates: []*livekit.ConnectionQualityInfo{q}})
	}
}
