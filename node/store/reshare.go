package store

import (
	"strings"

	meshpb "maille/proto/mesh"
)

// This file lets a feature keep shared entries across a restart, in storage of its own.

// EntriesUnder is like Entries, for the IDs that start with prefix.
func (t *Table[M]) EntriesUnder(prefix string) []*meshpb.Entry { return t.entries(prefix) }

// Reshare shares entries with their original versions, so that later writes on any node still win. It skips those of
// other tables, and those that have expired or exceed the quota.
func (t *Table[M]) Reshare(entries []*meshpb.Entry) {
	nowMs := t.index.now().UnixMilli()
	for _, e := range entries {
		if !strings.HasPrefix(e.GetKey(), t.index.kind.Prefix) || e.ExpiresMs <= nowMs {
			continue
		}
		t.store.mu.Lock()
		known := t.store.overlay[e.Key]
		skip := t.index.exceeds(e, 2) || known != nil && known.Version >= e.Version
		t.store.mu.Unlock()
		if !skip {
			t.store.announce(&overlayEntry{Entry: e, source: t.store.cfg.Cluster.Self()})
		}
	}
}
