package legacy

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const (
	floodChannel = "shared"
	// The key of a channel item is one of these prefixes followed by the key of an entry.
	entryItem   = "e"
	receiptItem = "r"

	// maxEntries and maxBytes are the limits of format 1.
	maxEntries = 200_000
	maxBytes   = 256 << 20
	// deletionLife is how long format 1 keeps a tombstone, so that nodes that were offline still learn of the deletion.
	deletionLife = 7 * 24 * time.Hour
	// localPrefix is the key prefix of queued webhooks, which are migrated to a node's outbox instead of Raft.
	localPrefix = "webhook/"
)

// divert intercepts a write to the Store and replicates it, unless the cluster has switched to format 2.
func (b *Bridge) divert(e *meshpb.Entry) bool {
	b.mu.Lock()
	if !b.active {
		b.mu.Unlock()
		return false
	}
	self := b.cfg.Cluster.Self()
	if old := b.entries[e.Key]; e.Node == self && b.written[e.Key] && !state.Newer(e, old) {
		e.Version = old.Version + 1 // a heartbeat has raised the version in the meantime
	}
	if e.Deleted {
		e.ExpiresMs = time.Now().Add(deletionLife).UnixMilli()
	}
	if b.keep(e) && e.Node == self {
		b.written[e.Key] = true
	}
	b.mu.Unlock()
	b.channel.Broadcast(entryItem + e.Key)
	b.publish([]*meshpb.Entry{e})
	return true
}

// keep stores an entry if it is newer than the known one. It must be called with mu held.
func (b *Bridge) keep(e *meshpb.Entry) bool {
	if !state.Newer(e, b.entries[e.Key]) {
		return false
	}
	b.remember(e)
	value, _ := proto.Marshal(e) // cannot fail: the entry was unmarshaled, or the Store validated its key
	b.file.Put(e.Key, value)
	return true
}

// remember must be called with mu held.
func (b *Bridge) remember(e *meshpb.Entry) {
	b.bytes += proto.Size(e) - proto.Size(b.entries[e.Key])
	b.entries[e.Key], b.lastVersion = e, max(b.lastVersion, e.Version)
	delete(b.written, e.Key)
}

// forget must be called with mu held.
func (b *Bridge) forget(key string) {
	b.bytes -= proto.Size(b.entries[key])
	delete(b.entries, key)
	delete(b.written, key)
	b.file.Delete(key)
}

// fits must be called with mu held.
func (b *Bridge) fits(e *meshpb.Entry) bool {
	old := b.entries[e.Key]
	return e.Key != "" && len(e.Key) <= maxKeySize && len(e.Key)+len(e.Value) <= state.MaxEntrySize &&
		(old != nil || len(b.entries) < maxEntries) && b.bytes+proto.Size(e)-proto.Size(old) <= maxBytes
}

// maxKeySize is the longest key that bbolt stores, in bytes.
const maxKeySize = 32 << 10

// publish passes new entries to the Store and the watchers.
func (b *Bridge) publish(entries []*meshpb.Entry) {
	b.cfg.Store.Learn(slices.DeleteFunc(slices.Clone(entries), isLocal)...)
	b.mu.Lock()
	watchers := b.watchers
	b.mu.Unlock()
	for _, e := range entries {
		for _, w := range watchers {
			if strings.HasPrefix(e.Key, w.prefix) {
				w.fn(e.Key)
			}
		}
	}
}

func isLocal(e *meshpb.Entry) bool { return strings.HasPrefix(e.Key, localPrefix) }

func (b *Bridge) sendAll(peer string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.active {
		for key := range b.entries {
			b.channel.Queue(peer, entryItem+key)
		}
	}
}

func (b *Bridge) encode(_, item string) []byte {
	b.mu.Lock()
	e := b.entries[item[1:]]
	b.mu.Unlock()
	if e == nil {
		return nil
	}
	m := &meshpb.LegacyMessage{Entries: []*meshpb.Entry{e}}
	if item[:1] == receiptItem {
		m = &meshpb.LegacyMessage{Receipts: []*meshpb.LegacyReceipt{{Key: e.Key, Version: e.Version}}}
	}
	out, _ := proto.Marshal(m) // cannot fail; see keep
	return out
}

// receive stores and acknowledges a peer's entries. It forwards the new ones to other peers, because their writer may
// not be able to reach every node.
func (b *Bridge) receive(peer string, msg []byte) {
	m := new(meshpb.LegacyMessage)
	if err := proto.Unmarshal(msg, m); err != nil {
		b.cfg.Log.Warn("malformed entries from a peer", "peer", peer, "err", err)
		return
	}
	var news []*meshpb.Entry
	var items []string
	b.mu.Lock()
	for _, e := range m.Entries {
		if !b.active || !b.fits(e) {
			continue
		}
		if b.keep(e) {
			news, items = append(news, e), append(items, entryItem+e.Key)
		}
		if e.Node == peer { // only the entry's writer waits for an acknowledgement
			b.channel.Queue(peer, receiptItem+e.Key)
		}
	}
	b.mu.Unlock()
	if len(news) == 0 {
		return
	}
	for _, other := range b.cfg.Cluster.Peers() {
		if other != peer {
			b.channel.Queue(other, items...)
		}
	}
	b.publish(news)
}

func (b *Bridge) removeExpired() {
	now := time.Now().UnixMilli()
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, e := range b.entries {
		if e.ExpiresMs <= now {
			b.forget(key)
		}
	}
}
