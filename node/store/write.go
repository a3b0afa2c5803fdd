package store

import (
	"context"
	"errors"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/placement"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const (
	// maxKeySize is the maximum key length in bytes. bbolt rejects keys longer than 32 KiB.
	maxKeySize = 2048
	// tombstoneLife is how long a tombstone is kept. It must outlive any announcements of the deleted entry.
	tombstoneLife = time.Hour
)

// newEntry returns an entry with a new version, or a gRPC status error if the entry does not fit in its table. A nil
// value creates a tombstone.
func (s *Store) newEntry(t *index, id string, value []byte, life time.Duration) (*meshpb.Entry, error) {
	now := s.cfg.Cluster.AgreedNow()
	e := &meshpb.Entry{Key: t.kind.Prefix + id, Value: value, Node: s.cfg.Cluster.Self(), Deleted: value == nil, ExpiresMs: now.Add(life).UnixMilli()}
	if len(e.Key) > maxKeySize || !utf8.ValidString(e.Key) {
		return nil, status.Errorf(codes.InvalidArgument, "%s: an ID must be valid UTF-8 of at most %d bytes", t.kind.Name, maxKeySize-len(t.kind.Prefix))
	}
	if size := len(e.Key) + len(value); size > state.MaxEntrySize {
		return nil, status.Errorf(codes.ResourceExhausted, "%s: an entry has %d bytes, and the limit is %d", t.kind.Name, size, state.MaxEntrySize)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.exceeds(e, 1) {
		return nil, status.Errorf(codes.ResourceExhausted, "the cluster's quota for %s (%d entries, %d MiB) is used up",
			t.kind.Name, t.kind.MaxEntries, t.kind.MaxBytes>>20)
	}
	if s.takesReserve(t, e) {
		return nil, status.Errorf(codes.ResourceExhausted, "%s: the cluster's store is full; maille status shows which kinds use the most", t.kind.Name)
	}
	s.lastVersion = max(s.lastVersion+1, s.cfg.Cluster.Now().UnixNano())
	e.Version = s.lastVersion
	return e, nil
}

// operatorReserve is the part of state.MaxEntriesSize that only operators can use, so that they can revoke a key when
// applications have filled several tables. It also covers the encoding overhead, which the tables do not count.
const operatorReserve = 256 << 20

// Capacity is the size in bytes that all tables share.
const Capacity = state.MaxEntriesSize - operatorReserve

// takesReserve reports whether e would grow its table into operatorReserve. The caller must hold mu.
func (s *Store) takesReserve(t *index, e *meshpb.Entry) bool {
	total := entrySize(e)
	if old := t.get(e.Key); old != nil {
		total -= entrySize(old.Entry)
	}
	if total <= 0 || e.Deleted || t.kind.Operator {
		return false
	}
	for _, other := range s.tables {
		total += other.bytes
	}
	return total > Capacity
}

// put makes an entry take effect on this node and announces it.
func (s *Store) put(e *meshpb.Entry, provisional bool) {
	s.announce(&overlayEntry{Entry: e, source: s.cfg.Cluster.Self(), provisional: provisional})
	s.wakeCommitter()
}

func (s *Store) announce(o *overlayEntry) {
	s.update(func(refresh func(string)) {
		if s.addOverlay(o) {
			refresh(o.Key)
		}
	})
	s.channel.Broadcast(o.Key)
}

// commitNow returns once Raft has committed an entry and the entry is readable on this node.
func (s *Store) commitNow(ctx context.Context, e *meshpb.Entry) error {
	_, err := s.commitLast(ctx, &meshpb.WriteEntries{Entries: []*meshpb.Entry{e}, Overwrite: true})
	return err
}

// commitLast is like commitNow, for a command whose last entry belongs to a table. It returns the log index.
func (s *Store) commitLast(ctx context.Context, write *meshpb.WriteEntries) (uint64, error) {
	e := write.Entries[len(write.Entries)-1]
	res, err := s.submit(ctx, write)
	if errors.Is(err, placement.ErrNoQuorum) {
		return 0, status.Error(codes.Unavailable,
			"the cluster has no leader to commit this change; retry when `maille status` shows one")
	}
	if err != nil {
		return 0, placement.Status(err)
	}
	if res.Conflict {
		return 0, conflictError{res.Index}
	}
	s.follow()
	s.announce(&overlayEntry{
		Entry:  &meshpb.Entry{Key: e.Key, Value: e.Value, Version: res.Version, Node: e.Node, Deleted: e.Deleted, ExpiresMs: e.ExpiresMs},
		source: s.cfg.Cluster.Self(), index: res.Index,
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range state.Guards(write) {
		s.guards[g.Key] = g.Version
	}
	return res.Index, nil
}

// await waits until ok returns true, calling it with mu held. It returns false if ctx is done first.
func (s *Store) await(ctx context.Context, ok func() bool) bool {
	for {
		s.mu.Lock()
		done, changed := ok(), s.changed
		s.mu.Unlock()
		if done {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
