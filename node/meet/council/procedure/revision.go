package procedure

import (
	"slices"

	"maille/node/meet/names"
	meetpb "maille/proto/meet"
)

// Revision is a new list of members that is yet to be applied. A member who stays keeps their ID, and with it their
// casting vote, their proxies and their presence.
type Revision struct {
	council *meetpb.Council
	entries []names.Entry
	// successors has the member that each entry is, or nil for a newcomer.
	successors []*meetpb.Member
	staying    map[uint32]bool
}

// Tie is what ends when a member leaves the list. The values appear in the API.
type Tie string

const (
	CastingVote Tie = "casting_vote"
	GivesProxy  Tie = "gives_proxy"
	HoldsProxy  Tie = "holds_proxy"
	// NotedPresent means that the chair has matched the member with a participant, or marked them as in the room.
	NotedPresent Tie = "present"
)

// Departure is a member with ties who is not recognised in the new list.
type Departure struct {
	Member uint32 `json:"member"`
	Name   string `json:"name"`
	Ties   []Tie  `json:"ties"`
	// Likely is a newcomer who resembles the member.
	Likely string `json:"likely,omitempty"`
}

// Successor is a host's answer about a Departure.
type Successor struct {
	// Becomes is the newcomer who is the same person, or "" if the member leaves.
	Becomes string
	// Ties are those that the host has seen. They must still be the member's for a removal.
	Ties []Tie
}

// comparisonLimit caps the pairs of names whose spelling is compared. A list that changes so much is another list.
const comparisonLimit = 10_000

// Revise recognises the members in a new list, whose entries need names. It only does so where it is sure.
func Revise(c *meetpb.Council, entries []names.Entry) *Revision {
	r := &Revision{c, entries, make([]*meetpb.Member, len(entries)), make(map[uint32]bool)}
	compatible := func(m *meetpb.Member, e names.Entry) bool { return names.Compatible(m.Name, e.Name) }
	r.pairBy(func(name, address string) string { return name + "\n" + address }, compatible)
	// The name comes first, so that two members whose addresses were mixed up stay themselves.
	r.pairBy(func(name, _ string) string { return name }, compatible)
	r.pairBy(func(name, _ string) string { return names.Key(name) }, compatible)
	// The address of an office passes to its next holder.
	r.pairBy(func(_, address string) string { return address }, func(m *meetpb.Member, e names.Entry) bool {
		return names.SpellingOf(m.Name).Resembles(names.SpellingOf(e.Name))
	})
	r.pairCorrections()
	return r
}

func (r *Revision) pair(entry int, m *meetpb.Member) { r.successors[entry], r.staying[m.Id] = m, true }

// open returns the members who are not recognised yet, and the indices of such entries.
func (r *Revision) open() (members []*meetpb.Member, entries []int) {
	for i, m := range r.successors {
		if m == nil {
			entries = append(entries, i)
		}
	}
	stays := func(m *meetpb.Member) bool { return r.staying[m.Id] }
	return slices.DeleteFunc(slices.Clone(r.council.Members), stays), entries
}

// pairBy pairs each member and entry that are the only ones with their key, if they pass a test.
func (r *Revision) pairBy(keyOf func(name, address string) string, fit func(*meetpb.Member, names.Entry) bool) {
	members, entries := r.open()
	membersBy, entriesBy := make(map[string][]*meetpb.Member), make(map[string][]int)
	for _, m := range members {
		key := keyOf(m.Name, m.Address)
		membersBy[key] = append(membersBy[key], m)
	}
	for _, i := range entries {
		key := keyOf(r.entries[i].Name, r.entries[i].Address)
		entriesBy[key] = append(entriesBy[key], i)
	}
	for key, m := range membersBy {
		if e := entriesBy[key]; key != "" && len(m) == 1 && len(e) == 1 && fit(m[0], r.entries[e[0]]) {
			r.pair(e[0], m[0])
		}
	}
}

// alike returns the entries whose names pass a test with each member's, unless there are too many to compare.
func (r *Revision) alike(members []*meetpb.Member, entries []int, test func(a, b names.Spelling) bool) [][]int {
	found := make([][]int, len(members))
	if len(members)*len(entries) > comparisonLimit {
		return found
	}
	own := make([]names.Spelling, len(members))
	for j, m := range members {
		own[j] = names.SpellingOf(m.Name)
	}
	for _, i := range entries {
		spelling := names.SpellingOf(r.entries[i].Name)
		for j := range members {
			if test(own[j], spelling) {
				found[j] = append(found[j], i)
			}
		}
	}
	return found
}

// pairCorrections pairs the names that differ by a typing error, unless their addresses differ too.
func (r *Revision) pairCorrections() {
	members, entries := r.open()
	found, claims := r.alike(members, entries, names.Spelling.Corrects), make(map[int]int)
	for _, i := range slices.Concat(found...) {
		claims[i]++
	}
	for j, m := range members {
		if len(found[j]) != 1 || claims[found[j][0]] != 1 {
			continue
		}
		e := r.entries[found[j][0]]
		if names.Compatible(m.Name, e.Name) && (m.Address == e.Address || m.Address == "" || e.Address == "") {
			r.pair(found[j][0], m)
		}
	}
}

func (r *Revision) tiesOf(m *meetpb.Member) (ties []Tie) {
	add := func(tie Tie, has bool) {
		if has {
			ties = append(ties, tie)
		}
	}
	add(CastingVote, r.council.Rules.CastingVote == m.Id)
	add(GivesProxy, m.Holder != 0)
	add(HoldsProxy, slices.ContainsFunc(r.council.Members, func(g *meetpb.Member) bool { return g.Holder == m.Id }))
	add(NotedPresent, m.InRoom || m.Person != "")
	return ties
}

// label identifies an entry to the host, also among namesakes.
func (r *Revision) label(entry int) string {
	e := r.entries[entry]
	if e.Address == "" {
		return e.Name
	}
	return e.Name + " <" + e.Address + ">"
}

// Settle applies a host's answers, by the ID of the member. It returns what they have yet to be asked: the departures,
// and the newcomers who could be those members.
func (r *Revision) Settle(answers map[uint32]Successor) (departures []Departure, newcomers []string) {
	members, entries := r.open()
	byLabel := make(map[string]int)
	for _, i := range entries {
		byLabel[r.label(i)] = i
	}
	members = slices.DeleteFunc(members, func(m *meetpb.Member) bool {
		answer, ties := answers[m.Id], r.tiesOf(m)
		if i, ok := byLabel[answer.Becomes]; ok && r.successors[i] == nil {
			r.pair(i, m)
			return true
		}
		return len(ties) == 0 || answer.Becomes == "" && slices.Equal(answer.Ties, ties)
	})
	if len(members) == 0 {
		return nil, nil
	}
	_, entries = r.open()
	for j, found := range r.alike(members, entries, names.Spelling.Resembles) {
		d := Departure{Member: members[j].Id, Name: members[j].Name, Ties: r.tiesOf(members[j])}
		if len(found) > 0 {
			d.Likely = r.label(found[0])
		}
		departures = append(departures, d)
	}
	for _, i := range entries {
		newcomers = append(newcomers, r.label(i))
	}
	return departures, newcomers
}

// Apply replaces the council's list.
func (r *Revision) Apply() {
	c := r.council
	for i, e := range r.entries {
		if r.successors[i] == nil {
			c.LastId++
			r.successors[i] = &meetpb.Member{Id: c.LastId}
		}
		r.successors[i].Name, r.successors[i].Address = e.Name, e.Address
	}
	c.Members = r.successors
	dropReferences(c)
}
