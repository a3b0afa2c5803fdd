package procedure

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"maille/node/meet/names"
	meetpb "maille/proto/meet"
)

// tiedCouncil gives each member a tie: 1 has the casting vote, 2 has given 3 a proxy, and 4 is in the room.
func tiedCouncil() *meetpb.Council {
	c := councilOf("Odile Marchant <o@x.fr>", "Denis Roux", "M. Louis Legall", "Chloé Vaseur <c@x.fr>")
	c.Rules.CastingVote, c.Members[1].Holder, c.Members[3].InRoom = 1, 3, true
	return c
}

func revise(c *meetpb.Council, list string) *Revision {
	read, _ := names.Read(list, names.Hints{}, strings.TrimSpace, 60, 10)
	return Revise(c, read.Entries)
}

func idsOf(c *meetpb.Council) (ids []uint32) {
	for _, m := range c.Members {
		ids = append(ids, m.Id)
	}
	return ids
}

func TestCorrectedMembersKeepTheirTies(t *testing.T) {
	for list, want := range map[string][]uint32{
		"Odile Marchand; Denis Roux; M. Louis Legall; Chloé Vaseur":                         {1, 2, 3, 4},
		"Chloé Vasseur; Louis Le Gall; ROUX Dneis; Odille Marchand":                         {4, 3, 2, 1},
		"Odile Marchant <c@x.fr>; Denis Roux <d@x.fr>; Louis Legall; Chloé Vaseur <o@x.fr>": {1, 2, 3, 4},
		"Odile Petit <o@x.fr>; Léa Blanc; Denis Roux; Louis Legall; Chloé Vaseur <n@x.fr>":  {1, 5, 2, 3, 4},
	} {
		c := tiedCouncil()
		r := revise(c, list)
		departures, _ := r.Settle(nil)
		r.Apply()
		if len(departures) > 0 || !slices.Equal(idsOf(c), want) {
			t.Fatalf("%s: the IDs are %v, and it asks about %v", list, idsOf(c), departures)
		}
		if c.Rules.CastingVote != 1 || Find(c, 2).Holder != 3 || !Find(c, 4).InRoom {
			t.Errorf("%s: %v", list, c)
		}
	}
}

func TestUnclearChangesAreAskedAbout(t *testing.T) {
	const list = "Odile Marchant <o@x.fr>; Denis Roux; M. Louis Legall; Chloé Vaseur <c@x.fr>"
	for _, tt := range []struct{ old, new, want string }{
		{"Denis Roux", "Denise Roux", "[{2 Denis Roux [gives_proxy] Denise Roux}]"},
		{"Denis Roux", "Denis Rous; Denis Houx", "[{2 Denis Roux [gives_proxy] Denis Rous}]"},
		{"M. Louis", "Mme Louis", "[{3 M. Louis Legall [holds_proxy] Mme Louis Legall}]"},
		{"Odile Marchant", "Hugo Lacombe", "[{1 Odile Marchant [casting_vote] }]"},
		{"Vaseur <c@", "Vasseur <v@", "[{4 Chloé Vaseur [present] Chloé Vasseur <v@x.fr>}]"},
		{"Denis Roux;", "", "[{2 Denis Roux [gives_proxy] }]"},
	} {
		departures, _ := revise(tiedCouncil(), strings.Replace(list, tt.old, tt.new, 1)).Settle(nil)
		if got := fmt.Sprint(departures); got != tt.want {
			t.Errorf("%q for %q: got %s, want %s", tt.new, tt.old, got, tt.want)
		}
	}
}

func TestAnswersSettleDepartures(t *testing.T) {
	const list = "Hugo Lacombe; Louis Legall; Chloé Vaseur"
	same, leaves := Successor{Becomes: "Hugo Lacombe"}, Successor{Ties: []Tie{GivesProxy}}
	for name, answers := range map[string]map[uint32]Successor{
		"one newcomer for two":          {1: same, 2: same},
		"a tie that the host never saw": {1: same, 2: {Ties: []Tie{NotedPresent}}},
		"a newcomer who has gone":       {1: same, 2: {Becomes: "Léa", Ties: leaves.Ties}},
	} {
		if departures, _ := revise(tiedCouncil(), list).Settle(answers); len(departures) != 1 || departures[0].Member != 2 {
			t.Errorf("%s: it asks about %v", name, departures)
		}
	}
	c := tiedCouncil()
	r := revise(c, list)
	departures, _ := r.Settle(map[uint32]Successor{1: same, 2: leaves})
	if r.Apply(); len(departures) > 0 || !slices.Equal(idsOf(c), []uint32{1, 3, 4}) || c.Rules.CastingVote != 1 {
		t.Errorf("it asks about %v, and leaves %v", departures, c)
	}
}
