package roster

import (
	"fmt"
	"testing"
	"time"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func wireMember(identity, sid string, version uint64, joined int64) *roompb.Member {
	return &roompb.Member{Info: &livekit.ParticipantInfo{Identity: identity, Sid: sid, Version: uint32(version)}, Version: version, JoinedNs: joined}
}

// message is one snapshot or delta sent by a node.
type message struct {
	node   string
	delta  bool
	report *roompb.Roster
}

func (s message) apply(t interface{ Fatal(...any) }, r *Roster) {
	reduce := r.Snapshot
	if s.delta {
		reduce = r.Delta
	}
	if _, err := reduce(s.node, s.report); err != nil {
		t.Fatal(err)
	}
}

func describe(r *Roster) string {
	out := ""
	for _, m := range r.Members() {
		out += fmt.Sprintf("%s=%s@%s/%d ", m.Info.Identity, m.Info.Sid, m.Node, m.Version)
	}
	return out
}

// Any interleaving of the nodes' messages gives the same roster, as long as each
// node's own messages keep their order.
func TestRosterIsOrderIndependent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		queues := make(map[string][]message)
		nodes := []string{"a", "b", "c"}
		clock := int64(0)
		for _, node := range nodes {
			snapshot := &roompb.Roster{Version: 1}
			queues[node] = append(queues[node], message{node: node, report: snapshot})
			for v := range uint64(rapid.IntRange(0, 6).Draw(t, "messages")) {
				clock++
				id := rapid.SampledFrom([]string{"ann", "bob", "eve"}).Draw(t, "identity")
				delta := &roompb.Roster{Version: v + 2}
				if rapid.Bool().Draw(t, "leaves") {
					delta.Gone = []string{id}
				} else {
					joined := rapid.Int64Range(1, 3).Draw(t, "joined")
					delta.Members = []*roompb.Member{wireMember(id, fmt.Sprintf("PA_%s%d", node, clock), v+2, joined)}
				}
				queues[node] = append(queues[node], message{node: node, delta: true, report: delta})
			}
		}
		want := New()
		for _, node := range nodes {
			for _, s := range queues[node] {
				s.apply(t, want)
			}
		}
		got := New()
		heads := make(map[string]int)
		for {
			var ready []string
			for _, node := range nodes {
				if heads[node] < len(queues[node]) {
					ready = append(ready, node)
				}
			}
			if len(ready) == 0 {
				break
			}
			node := rapid.SampledFrom(ready).Draw(t, "next")
			s := queues[node][heads[node]]
			heads[node]++
			s.apply(t, got)
			if rapid.Bool().Draw(t, "repeated") {
				s.apply(t, got) // duplicates must have no effect
			}
		}
		if describe(got) != describe(want) {
			t.Fatalf("orders differ:\n%s\n%s", describe(got), describe(want))
		}
	})
}

func TestLaterJoinWinsTheIdentity(t *testing.T) {
	r := New()
	first := &roompb.Roster{Version: 1, Members: []*roompb.Member{wireMember("ann", "PA_1", 1, 100)}}
	second := &roompb.Roster{Version: 1, Members: []*roompb.Member{wireMember("ann", "PA_2", 1, 200)}}
	if _, err := r.Snapshot("paris", first); err != nil {
		t.Fatal(err)
	}
	changes, err := r.Snapshot("lyon", second)
	if err != nil {
		t.Fatal(err)
	}
	if len(changes) != 1 || changes[0].New.Info.Sid != "PA_2" {
		t.Fatalf("changes = %+v, want the later join", changes)
	}
	// The first node removes the session that was replaced, which causes no visible change.
	if changes, err = r.Snapshot("paris", &roompb.Roster{Version: 2}); err != nil || len(changes) != 0 {
		t.Fatalf("changes = %+v, %v; want none", changes, err)
	}
}

func TestMigratedMemberAwaitsItsNewNode(t *testing.T) {
	for _, reported := range []bool{true, false} {
		r, now := New(), time.Unix(1, 0)
		message{"paris", false, &roompb.Roster{Version: 1, Members: []*roompb.Member{wireMember("ann", "PA_1", 1, 1)}}}.apply(t, r)
		message{"paris", true, &roompb.Roster{Version: 2, Gone: []string{"ann"}, TakenOver: true}}.apply(t, r)
		r.Expire(now)
		r.Expire(now.Add(migrationTimeout - 1))
		if r.Get("ann") == nil {
			t.Fatal("ann left before the timeout")
		}
		if reported {
			message{"lyon", false, &roompb.Roster{Version: 1, Members: []*roompb.Member{wireMember("ann", "PA_1", 2, 2)}}}.apply(t, r)
			message{"lyon", true, &roompb.Roster{Version: 2, Gone: []string{"ann"}}}.apply(t, r)
		} else if changes := r.Expire(now.Add(migrationTimeout)); len(changes) != 1 {
			t.Errorf("changes = %+v, want ann's departure", changes)
		}
		if r.Get("ann") != nil {
			t.Errorf("reported %v: ann is still in the roster", reported)
		}
	}
}

func TestRosterNoticesALostDelta(t *testing.T) {
	sender, receiver := New(), New()
	empty := &roompb.Roster{Version: 1}
	for _, r := range []*Roster{sender, receiver} {
		if _, err := r.Snapshot("paris", empty); err != nil {
			t.Fatal(err)
		}
	}
	delta := &roompb.Roster{Version: 2, Members: []*roompb.Member{wireMember("ann", "PA_1", 1, 1)}}
	if _, err := sender.Delta("paris", delta); err != nil {
		t.Fatal(err)
	}
	d := sender.Digest("paris")
	if receiver.Matches("paris", d) {
		t.Fatal("the digest matches although a delta was lost")
	}
	if _, err := receiver.Delta("paris", delta); err != nil {
		t.Fatal(err)
	}
	if !receiver.Matches("paris", d) {
		t.Fatal("the digest differs although nothing was lost")
	}
}

func TestRosterRejectsInvalidMembers(t *testing.T) {
	r := New()
	for name, snapshot := range map[string]*roompb.Roster{
		"no identity": {Version: 1, Members: []*roompb.Member{wireMember("", "PA_1", 1, 1)}},
		"no sid":      {Version: 1, Members: []*roompb.Member{wireMember("ann", "", 1, 1)}},
		"no info":     {Version: 1, Members: []*roompb.Member{{}}},
	} {
		if _, err := r.Snapshot("paris", snapshot); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// A permission identifies subscribers by identity or, for older clients, by sid.
func TestPermits(t *testing.T) {
	bob := &livekit.ParticipantInfo{Identity: "bob", Sid: "PA_bob"}
	for name, tt := range map[string]struct {
		permission            *livekit.SubscriptionPermission
		restricted, permitted bool
	}{
		"unset":               {nil, false, true},
		"everyone":            {&livekit.SubscriptionPermission{AllParticipants: true}, false, true},
		"nobody":              {&livekit.SubscriptionPermission{}, true, false},
		"him":                 {only(&livekit.TrackPermission{ParticipantIdentity: "bob", AllTracks: true}), true, true},
		"him by sid":          {only(&livekit.TrackPermission{ParticipantSid: "PA_bob", TrackSids: []string{"TR_1"}}), true, true},
		"another track":       {only(&livekit.TrackPermission{ParticipantIdentity: "bob", TrackSids: []string{"TR_2"}}), true, false},
		"another":             {only(&livekit.TrackPermission{ParticipantIdentity: "eve", AllTracks: true}), true, false},
		"another by sid":      {only(&livekit.TrackPermission{ParticipantSid: "PA_eve", AllTracks: true}), true, false},
		"another of that sid": {only(&livekit.TrackPermission{ParticipantIdentity: "eve", ParticipantSid: "PA_bob", AllTracks: true}), true, false},
	} {
		m := &Member{Member: &roompb.Member{Permission: tt.permission}}
		if m.Restricted() != tt.restricted || m.Permits(bob, "TR_1") != tt.permitted {
			t.Errorf("%s: restricted %v, permitted %v", name, m.Restricted(), m.Permits(bob, "TR_1"))
		}
	}
}

func only(list ...*livekit.TrackPermission) *livekit.SubscriptionPermission {
	return &livekit.SubscriptionPermission{TrackPermissions: list}
}
