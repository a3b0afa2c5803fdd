package store_test

import (
	"log/slog"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/store"
	"maille/relay/fault"
)

// An entry reaches every node, so a panic that it causes would otherwise end them all, and again after each restart.
func TestEntryThatCausesAPanicStopsNoNode(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.Faults = fault.NewMonitor(slog.New(slog.DiscardHandler))
		kind := store.Kind{Name: "traps", Prefix: "trap/", MaxEntries: 10, MaxBytes: 1000, Life: time.Hour}
		a, b := f.start("a"), f.start("b")
		var traps *store.Table[text]
		for _, n := range []*node{a, b} {
			traps = store.NewTable(n.store, kind, func(text) []string { panic("labels") })
			traps.Watch(func(string) { panic("watcher") })
		}
		time.Sleep(time.Second)
		for _, table := range []*store.Table[text]{traps, b.notes} {
			if err := table.Commit(t.Context(), "id", wrapperspb.String("value")); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		if _, ok := a.notes.Get("id"); !ok || f.Faults.Counts()["service"] < 4 {
			t.Errorf("later entry replicated: %v, panics %v", ok, f.Faults.Counts())
		}
	})
}
