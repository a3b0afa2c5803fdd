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
	"maille/node/meet/rights"
	meetpb "maille/proto/meet"
)

func TestDrawRoll(t *testing.T) {
	present := []candidate{
		{ID: "user-a", Name: "Ann", Kind: rights.User},
		{ID: "guest-b", Name: "Bob", Kind: rights.Guest},
		{ID: "phone-c", Name: "Phone", Kind: rights.Phone},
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
