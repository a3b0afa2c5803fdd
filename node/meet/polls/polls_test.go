package polls

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/node/meet/council/procedure"
	"maille/node/meet/rights"
	meetpb "maille/proto/meet"
)

func TestDrawRoll(t *testing.T) {
	present := []procedure.Participant{
		{ID: "user-a", Name: "Ann"},
		{ID: "guest-b", Name: "Bob"},
		{ID: "phone-c", Name: "Phone"},
		{ID: "guest-d", Name: "Chloé Martin (invité)"},
	}
	all := []rights.Attendee{"user-a", "guest-b", "phone-c"}
	for _, tt := range []struct {
		name    string
		voters  []rights.Attendee
		proxies []proxy
		want    string
		err     error
	}{
		{"one person in two roles", []rights.Attendee{"user-a", "host-a"}, nil, "Ann", nil},
		{"a proxy", all, []proxy{{"Paul", "host-a"}}, "Ann,Bob,Phone,AnnPaul", nil},
		{"a voter has left", []rights.Attendee{"user-z"}, nil, "", errVoterLeft},
		{"the holder does not vote", all[:1], []proxy{{"Paul", "guest-b"}}, "", errProxy},
		{"a caller as the holder", all, []proxy{{"Paul", "phone-c"}}, "", errProxy},
		{"a proxy for a voter", all, []proxy{{"ann", "guest-b"}}, "", errProxy},
		{
			"and for one who is spelled otherwise", append(all, "guest-d"),
			[]proxy{{"MARTIN Chloe", "user-a"}},
			"",
			errProxy,
		},
		{"two proxies for one member", all, []proxy{{"Paul", "user-a"}, {"Paul", "guest-b"}}, "", errProxy},
	} {
		roll, err := drawRoll(present, tt.voters, tt.proxies)
		var names []string
		for _, v := range roll {
			names = append(names, v.Name+v.ProxyFor)
		}
		if got := strings.Join(names, ","); got != tt.want || err != tt.err {
			t.Errorf("%s: %q, %v", tt.name, got, err)
		}
	}
}

func TestProposalRemembersWhoMissedAVote(t *testing.T) {
	ann, denis := procedure.Participant{ID: "user-a", Name: "Ann"}, procedure.Participant{ID: "guest-d", Name: "Denis"}
	clerk, late := procedure.Participant{ID: "user-c", Name: "Clerk"}, procedure.Participant{ID: "user-l", Name: "Late"}
	francois := procedure.Participant{ID: "user-f", Name: "ABSENT François", Group: "g"}
	first := &meetpb.Poll{LeftOut: []string{"c"}, Roll: []*meetpb.Voter{
		{Person: "a", Name: "Ann"},
		{Person: "d", Name: "Denis"},
		{Person: "d", Name: "Denis", ProxyFor: "François Absent"},
	}}
	withoutDenis := &meetpb.Poll{Roll: first.Roll[:1]}
	passedOn := &meetpb.Poll{Roll: []*meetpb.Voter{
		first.Roll[0],
		{Person: "a", Name: "Ann", ProxyFor: "François Absent"},
	}}
	withdrawn := &meetpb.Poll{Roll: first.Roll[:2]}
	type people = []procedure.Participant
	for _, tt := range []struct {
		name, group string
		present     people
		later       *meetpb.Poll
		want        string
	}{
		{"he is out", "", people{ann, clerk}, first, "{[user-a] [] [Denis François Absent]}"},
		{
			"he is back", "",
			people{ann, clerk, denis, late},
			withoutDenis,
			"{[user-a guest-d user-l] [{François Absent guest-d}] []}",
		},
		{"another has his proxy", "", people{ann, denis}, passedOn, "{[user-a guest-d] [{François Absent user-a}] []}"},
		{"the proxy is withdrawn", "", people{ann, denis}, withdrawn, "{[user-a guest-d] [] []}"},
		{"its giver has arrived", "", people{ann, denis, francois}, first, "{[user-a guest-d user-f] [] []}"},
		{
			"he takes its giver's name", "",
			people{ann, {ID: denis.ID, Name: "François Absent (guest)"}},
			first,
			"{[user-a guest-d] [{François Absent guest-d}] []}",
		},
		{"the chair is in a group", "g", people{ann, denis, francois}, first, "{[user-f] [] [Ann Denis]}"},
	} {
		if got := fmt.Sprint(propose(tt.present, tt.group, []*meetpb.Poll{first, tt.later})); got != tt.want {
			t.Errorf("%s: %s", tt.name, got)
		}
	}
}

// The page's test of state/polls/receipts.js has the same value.
func TestReceipt(t *testing.T) {
	if got := (ballot{Nonce: "a nonce of twenty characters"}).receipt(); got != "EV2R7AH3XJWD" {
		t.Errorf("the receipt is %s", got)
	}
}

// Whoever has cast which ballot, the stored ballots look alike, and the published result is the same.
func TestSecretResultIsIndependentOfItsVoters(t *testing.T) {
	private, err := kem.GenerateKey()
	if err != nil {
		t.Fatal(err)
	}
	key := &meetpb.BallotKey{PublicKey: private.PublicKey().Bytes()}
	key.PrivateKey, _ = private.Bytes() // without it, the count below fails
	count := func(t *rapid.T, cast []ballot) *meetpb.Poll {
		p, stored := &meetpb.Poll{Kind: meetpb.Poll_SECRET}, make(map[string]*meetpb.Ballot)
		for i, b := range cast {
			sealed, err := seal(key.PublicKey, b.receipt(), b.Choice)
			if err != nil || bytes.Contains(sealed, []byte(b.receipt())) ||
				i > 0 && len(sealed) != len(stored["0"].Sealed) {
				t.Fatalf("the ballot %v is stored as %x: %v", b, sealed, err)
			}
			p.Roll, stored[fmt.Sprint(i)] = append(p.Roll, new(meetpb.Voter)), &meetpb.Ballot{Sealed: sealed}
		}
		if err := tally(p, stored, key); err != nil {
			t.Fatal(err)
		}
		return p
	}
	rapid.Check(t, func(t *rapid.T) {
		var cast []ballot
		want := make([]uint32, len(voteChoices))
		for i, choice := range rapid.SliceOfN(rapid.Uint32Range(0, 2), 1, 5).Draw(t, "choices") {
			cast = append(cast, ballot{Choice: choice, Nonce: fmt.Sprint(i)})
			want[choice]++
		}
		one, other := count(t, cast), count(t, rapid.Permutation(cast).Draw(t, "order"))
		if !proto.Equal(one, other) || !slices.Equal(one.Counts, want) {
			t.Fatalf("the results are %v and %v, want the counts %v", one, other, want)
		}
	})
}
