package procedure

import (
	"cmp"
	"errors"
	"slices"
	"time"

	meetpb "maille/proto/meet"
)

// SittingGap is the time without a vote after which a sitting is over. It exceeds any recess, but not a night and the
// following day.
const SittingGap = 12 * time.Hour

// preparationDelay is how long after a sitting's last vote a new proxy is meant for the next one, and no longer that
// of a member who leaves early.
const preparationDelay = 3 * time.Hour

// The reasons for which an edit is refused.
var (
	ErrNoMember     = errors.New("this member is not in the list")
	ErrOwnProxy     = errors.New("a member cannot hold their own proxy")
	ErrProxyLimit   = errors.New("a member would hold more proxies than the rules allow")
	ErrQuorumNumber = errors.New("the quorum needs a number of members")
)

// New returns a council without members. Its rules are those of a French municipal council (CGCT L2121-17 and
// L2121-20), except that nobody has a casting vote yet.
func New() *meetpb.Council { return &meetpb.Council{Rules: &meetpb.Rules{ProxiesPerHolder: 1}} }

// Lapse ends a sitting whose last vote is too long ago, with its proxies. Those that are prepared for the next one have
// no such limit. The matches and the marks for the room also lapse without a vote, or they would give a false quorum.
func Lapse(c *meetpb.Council, now time.Time) {
	isOver := func(ms int64) bool { return now.Sub(time.UnixMilli(ms)) >= SittingGap }
	if isOver(max(c.LastVoteMs, c.NotedMs)) {
		for _, m := range c.Members {
			m.Person, m.InRoom = "", false
		}
	}
	if c.LastVoteMs == 0 || !isOver(c.LastVoteMs) {
		return
	}
	for _, m := range c.Members {
		if m.ProxyMs < c.LastVoteMs+preparationDelay.Milliseconds() {
			m.Holder, m.ProxyMs, m.ProxyEnded = 0, 0, false
		}
	}
	c.LastVoteMs, c.SittingMs = 0, 0
}

// OpenVote gives a vote its roll and its rules. Only one with a quorum starts a sitting, so that the proxies which the
// chair has prepared outlast a rehearsal.
func OpenVote(c *meetpb.Council, p *meetpb.Poll, present []Participant, notTakingPart []uint32, now time.Time) {
	EndProxies(c, present)
	p.Rules = c.Rules
	Attend(c, present, notTakingPart).DrawRoll(p)
	if c.LastVoteMs != 0 || AttendanceOf(p).Quorate {
		c.LastVoteMs, c.SittingMs = now.UnixMilli(), cmp.Or(c.SittingMs, now.UnixMilli())
	}
	p.SittingMs = c.SittingMs
}

// EndSitting forgets the proxies, the matches, and who is in the room.
func EndSitting(c *meetpb.Council) {
	c.LastVoteMs, c.SittingMs = 0, 0
	for i, m := range c.Members {
		c.Members[i] = &meetpb.Member{Id: m.Id, Name: m.Name, Address: m.Address}
	}
}

// RemoveMembers removes those for whom gone is true.
func RemoveMembers(c *meetpb.Council, gone func(*meetpb.Member) bool) {
	c.Members = slices.DeleteFunc(c.Members, gone)
	dropReferences(c)
}

// dropReferences ends the proxies and the casting vote of those who are no longer members.
func dropReferences(c *meetpb.Council) {
	listed := make(map[uint32]bool)
	for _, m := range c.Members {
		listed[m.Id] = true
	}
	for _, m := range c.Members {
		if !listed[m.Holder] {
			m.Holder, m.ProxyMs = 0, 0
		}
	}
	if !listed[c.Rules.CastingVote] {
		c.Rules.CastingVote = 0
	}
}

// Find returns a member, or nil.
func Find(c *meetpb.Council, id uint32) *meetpb.Member {
	if i := slices.IndexFunc(c.Members, func(m *meetpb.Member) bool { return m.Id == id }); i >= 0 {
		return c.Members[i]
	}
	return nil
}

// SetRules replaces the rules. After an error, the council must not be stored.
func SetRules(c *meetpb.Council, rules *meetpb.Rules) error {
	switch {
	case rules.CastingVote != 0 && Find(c, rules.CastingVote) == nil:
		return ErrNoMember
	case rules.Quorum == meetpb.Rules_NUMBER && rules.QuorumNumber == 0:
		return ErrQuorumNumber
	}
	c.Rules = rules
	return checkProxies(c)
}

// Note is what the chair says about one member for this sitting. A field that is nil stays as it is.
type Note struct {
	Member uint32
	// Person is the pseudonym of the participant who is this member, or "".
	Person *string
	InRoom *bool
	// Holder is the ID of the member who holds this one's proxy, or 0.
	Holder *uint32
}

// Apply applies notes in their order. After an error, the council must not be stored.
func Apply(c *meetpb.Council, notes []Note, now time.Time) error {
	for _, n := range notes {
		m := Find(c, n.Member)
		switch {
		case m == nil, n.Holder != nil && *n.Holder != 0 && Find(c, *n.Holder) == nil:
			return ErrNoMember
		case n.Holder != nil && *n.Holder == m.Id:
			return ErrOwnProxy
		}
		if n.Person != nil || n.InRoom != nil {
			c.NotedMs = now.UnixMilli()
		}
		if n.Person != nil {
			match(c, m, *n.Person)
		}
		if n.InRoom != nil {
			if *n.InRoom && !m.InRoom && m.Holder != 0 {
				endProxy(m)
			}
			m.InRoom = *n.InRoom
		}
		if n.Holder != nil && (*n.Holder != m.Holder || m.ProxyEnded) {
			m.Holder, m.ProxyMs, m.ProxyEnded = *n.Holder, now.UnixMilli(), false
		}
	}
	return checkProxies(c)
}

// match takes the participant from any other member.
func match(c *meetpb.Council, m *meetpb.Member, person string) {
	for _, other := range c.Members {
		if other.Person == person {
			other.Person = ""
		}
	}
	m.Person = person
}

func checkProxies(c *meetpb.Council) error {
	held := make(map[uint32]uint32)
	for _, m := range c.Members {
		held[m.Holder]++
		if m.Holder != 0 && held[m.Holder] > c.Rules.ProxiesPerHolder {
			return ErrProxyLimit
		}
	}
	return nil
}

func endProxy(m *meetpb.Member) { m.Holder, m.ProxyMs, m.ProxyEnded = 0, 0, true }

// hasReturned is false for a proxy that a member gives while present, because it is meant for after they have left.
func (p Place) hasReturned() bool {
	return p.Holder != 0 && p.Participant != nil && p.Participant.JoinedMs > p.ProxyMs
}

// MayEndProxies reports whether one of some participants has arrived since giving a proxy.
func MayEndProxies(c *meetpb.Council, some []Participant) bool {
	return slices.ContainsFunc(Attend(c, some, nil).Places, Place.hasReturned)
}

// EndProxies ends the proxies of the members who have arrived since they gave them, and reports whether there were
// any. Before a sitting's first vote, their holder must be there too, because a member may only be trying the link.
func EndProxies(c *meetpb.Council, present []Participant) (ended bool) {
	s := Attend(c, present, nil)
	for _, place := range s.Places {
		if place.hasReturned() && (c.LastVoteMs != 0 || s.byID[place.Holder].attends()) {
			endProxy(place.Member)
			ended = true
		}
	}
	return ended
}
