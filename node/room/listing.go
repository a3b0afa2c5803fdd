package room

import (
	"time"

	"maille/node/room/clientview"
	"maille/node/room/quirks"
	"maille/proto/livekit"
)

// A client keeps its list of participants when it resumes, and removes one only when it is told to. This file removes
// those that it knows from another node and that this node has never listed.

// takeoverVersionGap separates a new owner's versions from those that the previous owner may have sent only to its own
// clients. It allows for a clock that was 10 minutes ahead; see roster.NextVersion.
const takeoverVersionGap = 60_000

// participantList decides which participants a client is told about, and when.
type participantList struct {
	participant *Participant

	shortRoster, audience bool // see clientview.Viewer
	listing               clientview.Listing
	// quietUntil is the time until which updates are withheld from a client with quirks.QuietAfterRejoin. It is zero if
	// updates are sent immediately.
	quietUntil time.Time
}

// orderAfterEarlierSessions makes a new session's join time later than that of its identity's previous sessions, even if
// they joined on a node whose clock is ahead.
func (l *participantList) orderAfterEarlierSessions() {
	p := l.participant
	ms := p.room.participantView.JoinTime(p.info)
	for _, t := range p.room.Sessions.records(p.identity) {
		ms = max(ms, t.Member.Info.JoinedAtMs+1)
	}
	p.info.JoinedAt, p.info.JoinedAtMs = ms/1000, ms
}

func (l *participantList) sendUnlisted() {
	p := l.participant
	if gone := l.listing.Departures(p.room.participantView, p.room.env.Now()); len(gone) > 0 {
		p.sendUpdates(gone)
	}
}

// setListing reports whether the client needs a new token.
func (l *participantList) setListing(listed []string) (stale bool) {
	p := l.participant
	return p.quirks.Has(quirks.DepartureBySid) && p.conn != nil && l.quietUntil.IsZero() &&
		l.listing.Set(listed, p.info.Sid)
}

// choose decides what a client lists when it gets its first roster from this node.
func (l *participantList) choose() {
	p := l.participant
	l.audience = livekit.InAudience(p.info)
	l.shortRoster = !l.audience && p.quirks.Has(quirks.PageExtensions) && p.room.participantView.Crowded()
}

// followWebinar changes a client's list when it enters or leaves the audience.
func (l *participantList) followWebinar() {
	p := l.participant
	if l.audience == livekit.InAudience(p.info) || p.conn == nil {
		return
	}
	before := l.viewer()
	l.choose()
	if l.audience {
		p.sendUpdates(p.room.participantView.EnterAudience(before))
	} else {
		l.sendRoster()
	}
}

// group returns the viewer that stands for all clients with the same list.
func (l *participantList) group() clientview.Viewer {
	return clientview.Viewer{Short: l.shortRoster, Audience: l.audience}
}

func (l *participantList) viewer() clientview.Viewer {
	v := l.group()
	v.Identity, v.KnowsSids = l.participant.identity, l.participant.quirks.Has(quirks.KnowsSids)
	return v
}

// sendRoster sends a client all current and recently departed participants, including those that the client has already
// been sent.
func (l *participantList) sendRoster() {
	p := l.participant
	p.clientView.Resumed()
	l.quietUntil = time.Time{}
	l.sendUnlisted()
	gone, here := p.room.participantView.Everything(p.member().Info, l.viewer())
	p.sendUpdates(gone)
	p.sendUpdates(here)
}

// endQuiet sends a client the updates that were withheld because of quirks.QuietAfterRejoin.
func (l *participantList) endQuiet() {
	p := l.participant
	if p.conn != nil && !l.quietUntil.IsZero() && !p.room.env.Now().Before(l.quietUntil) {
		l.sendRoster()
		if l.setListing(p.room.participantView.Listed()) {
			p.token.refresh()
		}
		p.sendMediaState()
	}
}
