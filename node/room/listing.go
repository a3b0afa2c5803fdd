package room

import (
	"maps"
	"slices"

	"maille/node/room/clientview"
	"maille/node/room/quirks"
)

// A client keeps its list of participants when it resumes, and removes one only when it is told to. This file removes
// those that it knows from another node and that this node has never listed.

// takeoverVersionGap separates a new owner's versions from those that the previous owner may have sent only to its own
// clients. It allows for a clock that was 10 minutes ahead; see roster.NextVersion.
const takeoverVersionGap = 60_000

// orderAfterEarlierSessions makes a new session's join time later than that of its identity's previous sessions, even if
// they joined on a node whose clock is ahead.
func (p *Participant) orderAfterEarlierSessions() {
	ms := p.room.participantView.JoinTime(p.info)
	for _, t := range p.room.Sessions.records(p.identity) {
		ms = max(ms, t.Member.Info.JoinedAtMs+1)
	}
	p.info.JoinedAt, p.info.JoinedAtMs = ms/1000, ms
}

// sendMissedDepartures sends resumed clients the departures that this node has learned of from tombstones.
func (r *Room) sendMissedDepartures() {
	missed := r.participantView.Missed(r.env.Now())
	for p := range r.resumed {
		if len(missed) > 0 {
			p.sendUpdates(slices.DeleteFunc(slices.Clone(missed), func(u clientview.Update) bool {
				return u.Identity() == p.identity || p.audience && !r.participantView.Lists(p.viewer(), u.Identity())
			}))
		}
		p.sendUnlisted()
	}
}

func (p *Participant) sendUnlisted() {
	if gone := p.listing.Departures(p.room.participantView, p.room.env.Now()); len(gone) > 0 {
		p.sendUpdates(gone)
	}
}

// sendChanges sends the result of Participants.Change to clients, and keeps the listings in their tokens current.
func (r *Room) sendChanges(all, own []clientview.Update) {
	var added []string
	for _, u := range slices.Concat(all, own) {
		added = append(added, u.AddedTracks...)
	}
	for p := range r.resumed {
		if p.sendUnlisted(); len(added) > 0 {
			p.sub.Dropped(added)
		}
	}
	r.sendUpdates(all)
	listed := r.participantView.Listed()
	concerned := maps.Keys(r.resumed)
	if listed != nil || r.listsInTokens {
		concerned = maps.Values(r.local)
	}
	for p := range concerned {
		if p.setListing(listed) {
			p.refreshToken()
		}
	}
	r.listsInTokens = listed != nil
	for _, u := range own {
		if p := r.local[u.Identity()]; p != nil {
			p.sendUpdates([]clientview.Update{u})
		}
	}
}

// setListing reports whether the client needs a new token.
func (p *Participant) setListing(listed []string) (stale bool) {
	return p.quirks.Has(quirks.DepartureBySid) && p.conn != nil && p.quietUntil.IsZero() && p.listing.Set(listed, p.info.Sid)
}
