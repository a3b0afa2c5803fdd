package clientview

import (
	"maps"
	"slices"

	"maille/node/room/roster"
	"maille/proto/livekit"
)

// A built-in page that joins a crowd gets a short roster: the foreground, which is the participants that it may have to
// show. A participant stays in the foreground until it has left, so a page never lists one whose updates it misses.

// minForeground fills the first pages of tiles, even if all participants are muted.
const minForeground = 50

func prominent(m *roster.Member) bool {
	role := m.Info.Attributes["maille.role"]
	return !muted(m) || role == "host" || role == "cohost" || m.Info.Attributes["handRaisedAt"] != ""
}

// inBackground updates the foreground for a change, and reports whether short rosters omit it.
func (p *Participants) inBackground(c roster.Change) bool {
	if c.New != nil && !c.New.Hidden && (len(p.foreground) < minForeground || prominent(c.New)) {
		p.foreground[c.Identity()] = true
	}
	return !p.foreground[c.Identity()]
}

// Promote moves a participant to the foreground, and returns the update for short rosters, if they need one.
func (p *Participants) Promote(identity string) []Update {
	m := p.roster.Get(identity)
	if p.foreground[identity] || m == nil || m.Hidden {
		return nil
	}
	p.foreground[identity] = true
	return []Update{{info: p.listed(m)}}
}

// Foreground is like Others for a short roster.
func (p *Participants) Foreground(self string) (out []*livekit.ParticipantInfo) {
	for _, identity := range slices.Sorted(maps.Keys(p.foreground)) {
		if m := p.roster.Get(identity); m != nil && identity != self && !m.Hidden {
			out = append(out, p.listed(m))
		}
	}
	return out
}
