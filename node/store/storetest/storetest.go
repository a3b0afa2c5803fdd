// Package storetest opens a real Store on the fake cluster of package clustertest.
package storetest

import (
	"log/slog"
	"path/filepath"
	"testing"

	"maille/node/cluster/clustertest"
	"maille/node/store"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Network returns a fake cluster that uses the newest store format.
func Network(t testing.TB) *clustertest.Network {
	net := clustertest.New(t)
	net.Apply(&meshpb.Command{Body: &meshpb.Command_SetFormat{SetFormat: &meshpb.SetFormat{Format: state.Format}}})
	return net
}

// Open starts a node's Store, with its journal in dir. The caller must close the Store.
func Open(t testing.TB, node *clustertest.Node, dir string) *store.Store {
	t.Helper()
	s, err := store.Open(store.Config{
		Cluster: node.Cluster, Raft: node, Path: filepath.Join(dir, node.Name+".db"), Faults: node.Faults, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	return s
}
