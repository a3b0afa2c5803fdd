package store

import (
	"testing"
	"time"

	iradix "github.com/hashicorp/go-immutable-radix/v2"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

func TestOperatorReserve(t *testing.T) {
	rules := &index{now: time.Now, byKey: iradix.New[*indexed](), bytes: state.MaxEntriesSize - operatorReserve - 20}
	keys := &index{now: time.Now, byKey: iradix.New[*indexed](), kind: Kind{Operator: true}}
	s := &Store{tables: []*index{rules, keys}}
	entry := func(key string, size int) *meshpb.Entry {
		return &meshpb.Entry{Key: key, Value: make([]byte, size), ExpiresMs: 1 << 62}
	}
	rules.set("old", entry("old", 100))
	for _, tc := range []struct {
		name    string
		table   *index
		entry   *meshpb.Entry
		refused bool
	}{
		{"new rule", rules, entry("new", 1), true},
		{"larger rule", rules, entry("old", 101), true},
		{"smaller rule", rules, entry("old", 99), false},
		{"deletion", rules, &meshpb.Entry{Key: "other", Deleted: true}, false},
		{"key", keys, entry("new", 100), false},
	} {
		if got := s.takesReserve(tc.table, tc.entry); got != tc.refused {
			t.Errorf("%s: refused %v", tc.name, got)
		}
	}
}

func TestQuotaScale(t *testing.T) {
	s := &Store{cfg: Config{QuotaScale: 4}, base: state.New()}
	s.addTable(Kind{Prefix: "rules/", MaxEntries: 10, MaxBytes: 100}, nil)
	s.addTable(Kind{Prefix: "meetings/", MaxEntries: 10, MaxBytes: Capacity / 2}, nil)
	s.addTable(Kind{Prefix: "keys/", MaxEntries: 10, MaxBytes: 100, Operator: true}, nil)
	for i, want := range [][2]int{{40, 400}, {40, Capacity}, {10, 100}} {
		if u := s.Usage()[i]; [2]int{u.MaxEntries, u.MaxBytes} != want {
			t.Errorf("%s has a quota of %d entries and %d bytes, want %v", u.Prefix, u.MaxEntries, u.MaxBytes, want)
		}
	}
}
