package main

import (
	"strings"
	"testing"

	adminpb "maille/proto/admin"
)

// keys list prints each key once, with the nodes that hold it and any inconsistencies.
func TestKeysList(t *testing.T) {
	app := func(state, conflict string) *adminpb.Key {
		return &adminpb.Key{Kind: "api", Id: "APIa", State: state, Hash: "12", Conflict: conflict}
	}
	gossip := func(id, state string) *adminpb.Key {
		return &adminpb.Key{Kind: "gossip", Id: id, Hash: id, State: state}
	}
	var out strings.Builder
	err := printKeys(&out, &adminpb.KeysResponse{Nodes: []*adminpb.NodeKeys{
		{Node: "brest-1", Missing: "is not running"},
		{Node: "lyon-1", Keys: []*adminpb.Key{app("withdrawn", ""), gossip("aa", "valid")}},
		{Node: "paris-1", Keys: []*adminpb.Key{app("withdrawn", "was revoked, but is still in node.yaml"), gossip("aa", "old"), gossip("bb", "valid")}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	const want = `KIND    KEY   STATE      CHANGED  NODES
api     APIa  withdrawn  -        all 2
gossip  aa    valid      -        lyon-1
gossip  aa    old        -        paris-1
gossip  bb    valid      -        paris-1
APIa was revoked, but is still in node.yaml on paris-1; the maille keys change takes precedence
brest-1 is not running; it will receive the keys when it rejoins
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}

func TestKeysShowScopeAndSuccessor(t *testing.T) {
	out := new(strings.Builder)
	err := printKeys(out, &adminpb.KeysResponse{Nodes: []*adminpb.NodeKeys{{Node: "paris", Keys: []*adminpb.Key{
		{Kind: "api", Id: "meet1", State: "valid", Scope: "meet", Successor: "meet2"}, {Kind: "api", Id: "root", State: "valid"},
	}}}})
	const want = `KIND  KEY    STATE  CHANGED  NODES  SCOPE
api   meet1  valid  -        all 1  meet
api   root   valid  -        all 1  -
meet2 replaces meet1 as the signing key for webhooks
`
	if err != nil || out.String() != want {
		t.Errorf("%v:\n%s\nwant:\n%s", err, out, want)
	}
}
