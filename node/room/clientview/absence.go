package clientview

import (
	"slices"
	"time"

	"maille/node/room/events"
	"maille/node/room/roster"
	"maille/proto/livekit"
)

// AbsenceTimeout is how long a session that no node reports may take to resume, before clients are notified that it has
// left, as the backend is. Gossip drops a hung node after 2 to 3 s, but its clients take up to 6 s to notice and resume.
const AbsenceTimeout = events.ResumeTimeout

// absentee is a session that has left the roster with its node, and that clients still list.
type absentee struct {
	member *roster.Member
	since  time.Time
}

// mayResume reports whether a change removes a session that its owner has not ended. Members without a history, such as
// phone callers and recorders, end with their node.
func mayResume(c roster.Change) bool {
	return c.New == nil && c.Reason == livekit.DisconnectReason_UNKNOWN_REASON && c.Old.History != nil && visible(c.Old)
}

// withholdDepartures returns the changes as clients are to see them. It leaves out the departures of sessions that may
// resume, and turns their return into an update.
func (p *Participants) withholdDepartures(changes []roster.Change, now time.Time) (out []roster.Change) {
	for _, c := range changes {
		identity := c.Identity()
		if a, ok := p.absent[identity]; ok {
			c.Old = a.member
			delete(p.absent, identity)
		}
		if mayResume(c) {
			p.absent[identity] = absentee{c.Old, now}
		} else {
			out = append(out, c)
		}
	}
	return out
}

// Overdue returns the withheld departures of the sessions that have ended or have not resumed in time. They must be sent to
// every client. Call it periodically.
func (p *Participants) Overdue(now time.Time) (out []Update) {
	for identity, a := range p.absent {
		if t := p.roster.Tombstone(a.member.Info.Sid); t.GetEnded() || now.Sub(a.since) >= AbsenceTimeout {
			delete(p.absent, identity)
			departure := roster.Change{Old: a.member, Reason: t.GetReason()}
			u := p.update(departure, now)
			p.placeOnStage(departure, &u)
			delete(p.waiting, identity)
			out = append(out, u)
		}
	}
	return out
}

// Expected returns the updates that list the sessions which may still resume, and which this node knows only from their
// tombstones. They are for a resuming client. Missed removes the sessions that do not return.
func (p *Participants) Expected(to Viewer) (out []Update) {
	for _, m := range p.roster.Interrupted(AbsenceTimeout) {
		identity := m.Info.Identity
		_, sent := p.versions[m.Info.Sid]
		_, absent := p.absent[identity]
		if !sent && !absent && mayResume(roster.Change{Old: m}) && identity != to.Identity && p.Lists(to, identity) {
			out = append(out, Update{info: m.Info})
		}
	}
	return out
}

// isAbsent reports whether the departure of a session is being withheld.
func (p *Participants) isAbsent(sid string) bool {
	a, ok := p.absent[p.roster.Tombstone(sid).GetMember().GetInfo().GetIdentity()]
	return ok && a.member.Info.Sid == sid
}

// addedTracks returns the value of Update.AddedTracks for a change with a new state.
func (p *Participants) addedTracks(c roster.Change) (sids []string) {
	var listed []*livekit.TrackInfo
	switch {
	case c.Old != nil && visible(c.Old):
		listed = c.Old.Info.Tracks
	case p.left[c.Identity()].visible == nil:
		return nil // this node has sent nothing about the participant, so clients have kept what they had
	}
	for _, t := range c.New.Info.Tracks {
		if !slices.ContainsFunc(listed, func(l *livekit.TrackInfo) bool { return l.Sid == t.Sid }) {
			sids = append(sids, t.Sid)
		}
	}
	return sids
}
