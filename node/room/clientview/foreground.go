package clientview

import (
	"maille/node/room/roster"
	"maille/proto/livekit"
)

// A built-in page that joins a crowd gets a short roster: the foreground, which is the participants that it may have to
// show. A participant stays in the foreground until it has left, so a page never lists one whose updates it misses.

// minForeground fills the first pages of tiles, even if all participants are muted.
const minForeground = 50

func moderates(m *roster.Member) bool {
	role := m.Info.Attributes[livekit.RoleAttribute]
	return role == "host" || role == "cohost"
}

func prominent(m *roster.Member) bool {
	return !muted(m) || moderates(m) || m.Info.Attributes[livekit.HandAttribute] != "" || livekit.Interprets(m.Info)
}

// inBackground updates the foreground for a change, and reports whether short rosters omit it.
func (p *Participants) inBackground(c roster.Change) bool {
	if c.New != nil && visible(c.New) && (len(p.foreground) < minForeground || prominent(c.New)) {
		p.foreground[c.Identity()] = true
	}
	return !p.foreground[c.Identity()]
}

// Promote moves a participant who has sent data to the foreground, and notes whether they wrote to the whole room. It
// returns an update, and whether short rosters and the audience need it.
func (p *Participants) Promote(identity string, wrote bool) (update []Update, toShort, toAudience bool) {
	m := p.roster.Get(identity)
	if m == nil || !visible(m) {
		return nil, false, false
	}
	if wrote && livekit.InAudience(m.Info) {
		p.wrote[identity] = true
	}
	toShort, toAudience = !p.foreground[identity], !p.stage[identity] && p.onStage(m)
	if !toShort && !toAudience {
		return nil, false, false
	}
	p.foreground[identity] = true
	if toAudience {
		p.stage[identity] = true
	}
	return p.Current([]string{identity}), toShort, toAudience
}

// Current returns updates with the present state of those identities that are still in the room.
func (p *Participants) Current(identities []string) (out []Update) {
	for _, identity := range identities {
		if m := p.roster.Get(identity); m != nil && visible(m) {
			out = append(out, Update{info: p.listed(m)})
		}
	}
	return out
}
