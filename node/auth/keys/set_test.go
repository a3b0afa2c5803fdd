package keys

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/mesh/view"
	"maille/node/auth"
	linkpb "maille/proto/link"
	meshpb "maille/proto/mesh"
)

func record(t interface{ Fatal(...any) }, key string, version int64, m proto.Message) *meshpb.Entry {
	b, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return &meshpb.Entry{Key: key, Version: version, Value: b}
}

func secret(b byte) []byte { return bytes.Repeat([]byte{b}, SecretLen) }

// Nodes rotate to a new gossip key at any speed and in any order. Every pair of nodes must be able to communicate
// throughout, and every node must end up with only the new key.
func TestGossipNeverSplits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		const nodes = 4
		configured := [][]byte{secret(1)}
		before := Read(nil)
		after := Read([]*meshpb.Entry{record(t, Gossip, 1, &linkpb.MeshKey{Secret: secret(2), Previous: secret(1)})})
		var sets [nodes]Set
		var using [nodes][][]byte
		views := make([][]view.Node, nodes) // each node's view of the other nodes
		nodeState := func(i int) view.Node {
			return view.Node{Name: string(rune('a' + i)), Keys: sets[i].Digest, GossipKey: GossipID(using[i][0])}
		}
		for i := range nodes {
			sets[i], using[i] = before, configured
		}
		for i := range nodes {
			for j := range nodes {
				views[i] = append(views[i], nodeState(j))
			}
		}
		for step := range 400 {
			i, j := random.IntN(nodes), random.IntN(nodes)
			if random.IntN(4) == 0 || step > 300 {
				sets[i] = after
			}
			using[i] = sets[i].GossipKeys(configured, using[i], string(rune('a'+i)), views[i])
			views[j][i] = nodeState(i)
			for _, from := range using {
				for _, to := range using {
					if !slices.ContainsFunc(to, func(k []byte) bool { return bytes.Equal(k, from[0]) }) {
						t.Fatalf("step %d: a node with the keys %v cannot read %v", step, to, from[0][0])
					}
				}
			}
		}
		for range 3 {
			for i := range nodes {
				using[i] = after.GossipKeys(configured, using[i], string(rune('a'+i)), views[i])
				for j := range nodes {
					views[j][i] = nodeState(i)
				}
			}
		}
		for i, keys := range using {
			if len(keys) != 1 || !bytes.Equal(keys[0], secret(2)) {
				t.Errorf("node %d ends with %d keys", i, len(keys))
			}
		}
	})
}

func TestCommandsOverrideConfiguration(t *testing.T) {
	configured := map[string]string{"kept": "s1", "closed": "s2", "ended": "s3", "other": "s4"}
	set := Read([]*meshpb.Entry{
		record(t, API+"added", 1, &linkpb.APIKey{Secret: "s5"}),
		record(t, API+"closed", 2, &linkpb.APIKey{State: linkpb.APIKey_CLOSED}),
		record(t, API+"ended", 3, &linkpb.APIKey{Secret: "s3", State: linkpb.APIKey_ENDED}),
		record(t, API+"other", 4, &linkpb.APIKey{Secret: "s6"}),
		{Key: API + "broken", Value: []byte{0xff}},
		record(t, Gossip, 5, &linkpb.MeshKey{Secret: []byte("short")}),
	})
	want := map[string]auth.APIKey{
		"kept": {Secret: "s1"}, "closed": {Secret: "s2", State: auth.Closed}, "ended": {Secret: "s3", State: auth.Ended},
		"other": {Secret: "s6"}, "added": {Secret: "s5"},
	}
	if got := set.Ring(configured, "", time.Time{}); !maps.Equal(got.API, want) || got.Agreed || got.Signer != "" {
		t.Errorf("got %+v", got)
	}
	if got := set.Valid(configured); !maps.Equal(got, map[string]string{"kept": "s1", "other": "s6", "added": "s5"}) {
		t.Errorf("valid keys: %v", got)
	}
	if got := slices.Sorted(maps.Keys(set.Conflicts(configured))); !slices.Equal(got, []string{"closed", "ended", "other"}) {
		t.Errorf("conflicts: %v", got)
	}
	if set.Gossip != nil {
		t.Error("a 5-byte key was accepted")
	}
}

// The previous key keeps signing tokens until all nodes have the new one. It then remains valid for clients that were
// disconnected during the rotation.
func TestTokenKeyRotation(t *testing.T) {
	now := time.Unix(1787000000, 0)
	set := Read([]*meshpb.Entry{record(t, Token, 1, &linkpb.MeshKey{Secret: secret(2), Previous: secret(1), SinceMs: now.UnixMilli()})})
	for _, tt := range []struct {
		agreedOn, signer []byte
		agreed           bool
		after            time.Duration
		good             int
	}{
		{nil, secret(2), false, 0, 2},
		{secret(1), secret(1), true, 0, 2},
		{secret(2), secret(2), true, 0, 2},
		{secret(2), secret(2), true, time.Hour, 1},
	} {
		id := ""
		if tt.agreedOn != nil {
			id = ID(tt.agreedOn)
		}
		r := set.Ring(nil, id, now.Add(tt.after))
		if r.Signer != ID(tt.signer) || r.Agreed != tt.agreed || len(r.Mesh) != tt.good {
			t.Errorf("%+v: signs with %s, agreed %t, %d keys", tt, r.Signer, r.Agreed, len(r.Mesh))
		}
	}
}
