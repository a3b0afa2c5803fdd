package clientview

import (
	"maps"
	"slices"
	"time"

	"maille/node/room/disclosure"
	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// The audience of a webinar lists only the stage: those who are not in the audience, have the floor, or have written to
// the whole room. Unlike a short roster, this is a rule, and applies to every client.

// onStage reports whether the audience may know of a member.
func (p *Participants) onStage(m *roster.Member) bool {
	item := disclosure.Item{Kind: disclosure.Presence, From: m, Wrote: p.Wrote(m.Info.Identity)}
	return disclosure.Allows(disclosure.Audience, item)
}

// visible reports whether the participants outside an audience may know of a member.
func visible(m *roster.Member) bool {
	return disclosure.Allows(disclosure.Participants, disclosure.Item{Kind: disclosure.Presence, From: m})
}

// Wrote reports whether a member of the audience has written to the whole room.
func (p *Participants) Wrote(identity string) bool { return p.wrote[identity] }

// forgetStage makes a returning participant a newcomer once their departure was sent. A second departure would tell the
// audience that they are back.
func (p *Participants) forgetStage(c roster.Change) {
	_, departed := p.left[c.Identity()]
	_, unsent := p.waiting[c.Identity()]
	if c.Old == nil && departed && !unsent {
		delete(p.stage, c.Identity())
	}
}

// placeOnStage updates the stage for a change, and completes its update for the audience.
func (p *Participants) placeOnStage(c roster.Change, u *Update) {
	identity := c.Identity()
	was := p.stage[identity]
	switch {
	case c.New == nil:
		u.offstage, u.leftStage = !was, p.waiting[identity].leftStage
	case p.onStage(c.New):
		p.stage[identity] = true
	case was:
		delete(p.stage, identity)
		u.offstage, u.leftStage = true, anonymousDeparture(u.info)
	default:
		u.offstage, u.leftStage = true, p.waiting[identity].leftStage // u replaces that update
	}
}

// anonymousDeparture removes a participant from a client's list, and tells it nothing else.
func anonymousDeparture(info *livekit.ParticipantInfo) *livekit.ParticipantInfo {
	return &livekit.ParticipantInfo{
		Sid: info.Sid, Identity: info.Identity, Version: info.Version, JoinedAtMs: info.JoinedAtMs,
		State: livekit.ParticipantInfo_DISCONNECTED,
	}
}

// departureFor names a departed participant only to those who were in the room with them. The others still get the
// departure, because the clocks of two nodes can differ.
func (l left) departureFor(viewer *livekit.ParticipantInfo) *livekit.ParticipantInfo {
	to := disclosure.Participants
	to.Admitted = []disclosure.Period{{From: time.UnixMilli(joinedMs(viewer))}}
	from := &roster.Member{Member: &roompb.Member{Info: l.visible}}
	if disclosure.Allows(to, disclosure.Item{Kind: disclosure.Presence, From: from, Made: l.at}) {
		return l.visible
	}
	return anonymousDeparture(l.visible)
}

// EnterAudience returns the updates that reduce a client's list to the stage.
func (p *Participants) EnterAudience(from Viewer) (out []Update) {
	for _, info := range p.List(from) {
		if !p.stage[info.Identity] {
			out = append(out, Update{info: anonymousDeparture(info)})
		}
	}
	return out
}

// Lists reports whether a viewer is told about an identity.
func (p *Participants) Lists(to Viewer, identity string) bool {
	switch {
	case identity == to.Identity:
		return true
	case to.Audience:
		return p.stage[identity]
	}
	return !to.Short || p.foreground[identity]
}

// List returns the other participants that a viewer is told about. Its cost follows their number.
func (p *Participants) List(to Viewer) (out []*livekit.ParticipantInfo) {
	listed := p.foreground
	switch {
	case to.Audience:
		listed = p.stage
	case !to.Short:
		return p.Others(to.Identity)
	}
	for _, identity := range slices.Sorted(maps.Keys(listed)) {
		if m := p.roster.Get(identity); m != nil && identity != to.Identity && visible(m) {
			out = append(out, p.listed(m))
		}
	}
	return out
}

// Listener reports whether a participant is one of many who only listen. Their reactions are counted instead of being
// shown one by one, and they share a limit on messages.
func (p *Participants) Listener(identity string) bool {
	m := p.roster.Get(identity)
	return m != nil && muted(m) && !moderates(m) && (p.Crowded() || livekit.InAudience(m.Info))
}
