package store

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	meshpb "maille/proto/mesh"
)

const (
	// guardsPerSpace is the number of guards that the names in one space share. Guards never expire, so their number
	// is limited, and two names with the same guard only cause a retry. All releases must use the same number and hash.
	guardsPerSpace = 1024
	// transactTimeout is how long Transact retries. After each conflict, another transaction has succeeded.
	transactTimeout = 30 * time.Second
	// catchUpTimeout is how long this node may take to apply the write that caused a conflict.
	catchUpTimeout = 2 * time.Second
	// putTimeout is how long PutIn waits for Raft.
	putTimeout = time.Second
)

// conflictError means that a guard has changed, at or before a log index.
type conflictError struct{ index uint64 }

func (conflictError) Error() string { return "store: conflict with a concurrent write" }

// Tx is one attempt of a transaction. It is not safe for concurrent use.
type Tx struct {
	store   *Store
	guards  []*meshpb.Entry // with the versions that this transaction has read or written
	unlocks []func()
	index   uint64 // in the log, of its last write
}

// Transact runs fn, which locks names, reads entries and then writes. If another node has written under one of the same
// names since, the write fails, fn must return that error, and Transact runs it again on the new state. Each write is
// committed separately.
func Transact[T any](ctx context.Context, s *Store, fn func(*Tx) (T, error)) (none T, _ error) {
	for deadline := time.Now().Add(transactTimeout); ; {
		out, err := attempt(s, fn)
		conflict, ok := errors.AsType[conflictError](err)
		if !ok {
			return out, err
		}
		if time.Now().After(deadline) || !s.awaitIndex(ctx, conflict.index) {
			return none, status.Error(codes.Unavailable, "the change conflicts with one made on another node; retry")
		}
	}
}

func attempt[T any](s *Store, fn func(*Tx) (T, error)) (T, error) {
	tx := &Tx{store: s}
	defer func() {
		for _, unlock := range tx.unlocks {
			unlock()
		}
	}()
	return fn(tx)
}

func (s *Store) awaitIndex(ctx context.Context, index uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	s.follow()
	return s.await(ctx, func() bool { return s.base == s.live && s.base.Index() >= index })
}

// Lock must precede the reads on which a write depends. space is a constant such as "sip-pin", and is persisted. A
// transaction can lock one name in each space, and all transactions must take the spaces in the same order.
func (tx *Tx) Lock(ctx context.Context, space, name string) error {
	s := tx.store
	unlock, err := s.locks.lock(ctx, space+"/"+name)
	if err != nil {
		return err
	}
	key := fmt.Sprintf("guard/%s/%d", space, crc32.ChecksumIEEE([]byte(name))%guardsPerSpace)
	s.mu.Lock()
	defer s.mu.Unlock()
	tx.unlocks = append(tx.unlocks, unlock)
	tx.guards = append(tx.guards, &meshpb.Entry{Key: key, Version: max(s.base.Entry(key).GetVersion(), s.guards[key])})
	return nil
}

func (tx *Tx) commit(ctx context.Context, e *meshpb.Entry, overwrite bool) error {
	s, next := tx.store, make([]*meshpb.Entry, len(tx.guards))
	for i, g := range tx.guards {
		next[i] = &meshpb.Entry{Key: g.Key, Version: g.Version + 1, ExpiresMs: math.MaxInt64}
	}
	index, err := s.commitLast(ctx, &meshpb.WriteEntries{
		Entries: append(slices.Clip(next), e), Guards: uint32(len(next)), Overwrite: overwrite,
	})
	if err == nil {
		tx.guards, tx.index = next, index
	}
	return err
}

// AwaitApplied waits until reads show everything that Raft committed before the transaction's last write, in any table.
func (tx *Tx) AwaitApplied(ctx context.Context) error {
	if !tx.store.awaitIndex(ctx, tx.index) {
		return status.Error(codes.Unavailable, "this node is behind the Raft leader; retry")
	}
	return nil
}

// CommitIn is like Commit, within a transaction.
func (t *Table[M]) CommitIn(ctx context.Context, tx *Tx, id string, m M) error {
	return t.CommitInFor(ctx, tx, id, m, t.index.kind.Life)
}

// CommitInFor is like CommitFor, within a transaction.
func (t *Table[M]) CommitInFor(ctx context.Context, tx *Tx, id string, m M, life time.Duration) error {
	e, err := t.entry(id, m, life)
	if err != nil {
		return err
	}
	return tx.commit(ctx, e, true)
}

// CommitDeleteIn is like CommitDelete, within a transaction.
func (t *Table[M]) CommitDeleteIn(ctx context.Context, tx *Tx, id string) error {
	e, err := t.store.newEntry(t.index, id, nil, tombstoneLife)
	if err != nil {
		return err
	}
	return tx.commit(ctx, e, true)
}

// PutIn is like CommitIn while Raft is available. Otherwise it is like Put, and can replace another node's write.
func (t *Table[M]) PutIn(ctx context.Context, tx *Tx, id string, m M) error {
	e, err := t.entry(id, m, t.index.kind.Life)
	if err != nil {
		return err
	}
	if t.store.cfg.Raft.Quorum() {
		ctx, cancel := context.WithTimeout(ctx, putTimeout)
		defer cancel()
		err := tx.commit(ctx, e, false) // a late attempt must not replace a newer entry
		if conflict, ok := errors.AsType[conflictError](err); err == nil || ok && t.store.awaitIndex(ctx, conflict.index) {
			return err
		}
	}
	t.store.put(e, true)
	return nil
}
