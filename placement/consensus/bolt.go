package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"
)

// boltStore stores Raft's log and stable values in bbolt. It uses the same format as raft-boltdb v2, which is not used
// because it cannot replace the tail of the log in one transaction.
type boltStore struct {
	mu sync.RWMutex // held for writing while db is replaced
	db *bbolt.DB
}

var (
	logBucket   = []byte("logs") // entries by index (8 bytes, big endian), in msgpack
	valueBucket = []byte("conf") // Raft's term and vote, and our incarnation
)

func boltOptions(readOnly bool) *bbolt.Options {
	return &bbolt.Options{Timeout: lockTimeout, FreelistType: bbolt.FreelistMapType, ReadOnly: readOnly}
}

func openDB(dir string, readOnly bool) (_ *boltStore, err error) {
	db, err := bbolt.Open(filepath.Join(dir, dbFile), 0o600, boltOptions(readOnly))
	var path *fs.PathError
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: no %s", errCorrupt, dbFile)
	case errors.Is(err, bbolterrors.ErrTimeout):
		return nil, ErrInUse
	case errors.As(err, &path):
		return nil, fmt.Errorf("consensus: %w", err)
	case err != nil:
		return nil, fmt.Errorf("%w: %v", errCorrupt, err)
	}
	if !readOnly {
		err = db.Update(func(tx *bbolt.Tx) error {
			_, err := tx.CreateBucketIfNotExists(logBucket)
			if err == nil {
				_, err = tx.CreateBucketIfNotExists(valueBucket)
			}
			return err
		})
		if err != nil {
			db.Close()
			return nil, fmt.Errorf("%w: %v", errCorrupt, err)
		}
	}
	return &boltStore{db: db}, nil
}

func (b *boltStore) Close() error {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.db.Close()
}

func (b *boltStore) view(fn func(*bbolt.Tx) error) error {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.db.View(fn)
}

func (b *boltStore) update(fn func(*bbolt.Tx) error) error {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.db.Update(fn)
}

func (b *boltStore) FirstIndex() (uint64, error) { return b.end((*bbolt.Cursor).First) }
func (b *boltStore) LastIndex() (uint64, error)  { return b.end((*bbolt.Cursor).Last) }

func (b *boltStore) end(seek func(*bbolt.Cursor) (k, v []byte)) (index uint64, err error) {
	err = b.view(func(tx *bbolt.Tx) error {
		if k, _ := seek(tx.Bucket(logBucket).Cursor()); k != nil {
			index = binary.BigEndian.Uint64(k)
		}
		return nil
	})
	return index, err
}

func (b *boltStore) GetLog(index uint64, l *raft.Log) error {
	return b.view(func(tx *bbolt.Tx) error {
		v := tx.Bucket(logBucket).Get(indexKey(index))
		if v == nil {
			return raft.ErrLogNotFound
		}
		return codec.NewDecoder(bytes.NewReader(v), new(codec.MsgpackHandle)).Decode(l)
	})
}

func (b *boltStore) StoreLog(l *raft.Log) error { return b.StoreLogs([]*raft.Log{l}) }

func (b *boltStore) StoreLogs(logs []*raft.Log) error {
	return b.update(func(tx *bbolt.Tx) error { return putLogs(tx, logs) })
}

// replaceFrom atomically deletes all entries from index onward and stores logs.
func (b *boltStore) replaceFrom(index uint64, logs []*raft.Log) error {
	return b.update(func(tx *bbolt.Tx) error {
		if err := deleteLogs(tx, index, ^uint64(0)); err != nil {
			return err
		}
		return putLogs(tx, logs)
	})
}

func (b *boltStore) DeleteRange(lo, hi uint64) error {
	return b.update(func(tx *bbolt.Tx) error { return deleteLogs(tx, lo, hi) })
}

func putLogs(tx *bbolt.Tx, logs []*raft.Log) error {
	for _, l := range logs {
		var v bytes.Buffer
		if err := codec.NewEncoder(&v, new(codec.MsgpackHandle)).Encode(l); err != nil {
			return err
		}
		if err := tx.Bucket(logBucket).Put(indexKey(l.Index), v.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

func deleteLogs(tx *bbolt.Tx, lo, hi uint64) error {
	c := tx.Bucket(logBucket).Cursor()
	// Cursor.Next can skip an entry after Delete, so seek again on every iteration.
	for k, _ := c.Seek(indexKey(lo)); k != nil && binary.BigEndian.Uint64(k) <= hi; k, _ = c.Seek(indexKey(lo)) {
		if err := c.Delete(); err != nil {
			return err
		}
	}
	return nil
}

func (b *boltStore) Set(key, val []byte) error {
	return b.update(func(tx *bbolt.Tx) error { return tx.Bucket(valueBucket).Put(key, val) })
}

func (b *boltStore) Get(key []byte) (val []byte, err error) {
	err = b.view(func(tx *bbolt.Tx) error {
		val = bytes.Clone(tx.Bucket(valueBucket).Get(key))
		return nil
	})
	return val, err
}

func indexKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// memoryStore is an in-memory Raft store. Its writes never fail.
type memoryStore struct{ *raft.InmemStore }

func (m memoryStore) replaceFrom(index uint64, logs []*raft.Log) error {
	last, err := m.LastIndex()
	if err == nil && index <= last {
		err = m.DeleteRange(index, last)
	}
	if err != nil {
		return err
	}
	return m.StoreLogs(logs)
}
