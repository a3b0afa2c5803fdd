package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime"
	"runtime/debug"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// errCorrupt indicates that the data read from the store differs from what was written.
var errCorrupt = errors.New("consensus: corrupt store")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// backend is the underlying store.
type backend interface {
	raft.LogStore
	Set(key, val []byte) error
	Get(key []byte) ([]byte, error)
	// replaceFrom atomically deletes all entries from index onward and stores logs.
	replaceFrom(index uint64, logs []*raft.Log) error
}

// checksumStore adds a CRC32C to every log entry and value, and verifies it on each read, because bbolt has no
// checksums on its data pages.
//
// It also protects the process from a failing disk. Raft panics when it cannot save its term or read a log entry. To
// prevent that panic, checksumStore shuts Raft down permanently (see abandonRaft) and terminates the calling Raft
// goroutine.
type checksumStore struct {
	backend
	snapshots   raft.SnapshotStore
	beforeWrite func(op string) error // called before each write so that tests can stall or fail it; may be nil
	progress    *progress             // nil for the in-memory store

	// truncateFrom is the first index of a pending log truncation, or 0 if there is none. The truncation is deferred
	// until Raft stores the replacement entries (see DeleteRange).
	truncateFrom atomic.Uint64

	writing *stopwatch // times the write in progress
	// onFatal is set once Raft is using the store. Until then, fatal errors are returned to the caller.
	onFatal atomic.Pointer[func(error)]
}

func newChecksumStore(b backend, snapshots raft.SnapshotStore, p *progress, disk func(op string) error) *checksumStore {
	return &checksumStore{backend: b, snapshots: snapshots, progress: p, beforeWrite: disk, writing: newStopwatch()}
}

// setOnFatal registers a callback for errors that would make Raft panic. Such errors invoke the callback and terminate
// the calling Raft goroutine.
func (s *checksumStore) setOnFatal(f func(error)) { s.onFatal.Store(&f) }

// fatal calls onFatal and terminates the calling goroutine, or returns err if onFatal is not set.
func (s *checksumStore) fatal(err error) error {
	if f := s.onFatal.Load(); f != nil {
		(*f)(err)
		runtime.Goexit()
	}
	return err
}

// write performs one write and times it for the watchdog. Panics in bbolt and faults in its memory-mapped file are
// converted to errors.
func (s *checksumStore) write(op string, f func() error) (err error) {
	s.writing.start()
	defer s.writing.stop()
	defer recoverFault(&err)()
	if s.beforeWrite != nil {
		if err := s.beforeWrite(op); err != nil {
			return err
		}
	}
	return f()
}

// recoverFault turns panics and memory faults of the calling function into err:
//
//	defer recoverFault(&err)()
func recoverFault(err *error) func() {
	old := debug.SetPanicOnFault(true)
	return func() {
		debug.SetPanicOnFault(old)
		if p := recover(); p != nil {
			*err = fmt.Errorf("%w: %v", errCorrupt, p)
		}
	}
}

// IsMonotonic makes Raft delete the old log when it restores a snapshot. The log therefore never has gaps, and a
// missing entry indicates corruption.
func (s *checksumStore) IsMonotonic() bool { return true }

func (s *checksumStore) GetLog(index uint64, l *raft.Log) error {
	err := s.getLog(index, l)
	if errors.Is(err, errCorrupt) {
		return s.fatal(err)
	}
	return err
}

func (s *checksumStore) getLog(index uint64, l *raft.Log) (err error) {
	defer recoverFault(&err)()
	if err := s.backend.GetLog(index, l); err != nil {
		if errors.Is(err, raft.ErrLogNotFound) {
			return err
		}
		return fmt.Errorf("%w: entry %d: %v", errCorrupt, index, err)
	}
	if l.Index != index || len(l.Extensions) != 4 || binary.BigEndian.Uint32(l.Extensions) != logChecksum(l) {
		return fmt.Errorf("%w: entry %d", errCorrupt, index)
	}
	l.Extensions = nil
	return nil
}

func (s *checksumStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs adds checksums to copies of the entries, because Raft also sends the originals to other servers, which add
// their own checksums.
func (s *checksumStore) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	sealed := make([]*raft.Log, len(logs))
	for i, l := range logs {
		c := *l
		c.Extensions = binary.BigEndian.AppendUint32(nil, logChecksum(l))
		sealed[i] = &c
	}
	last := logs[len(logs)-1].Index
	from, err := s.replacedBy(logs[0].Index)
	if err == nil && from > 0 {
		err = s.lowerProgress(last)
	}
	if err != nil {
		return err
	}
	err = s.write("log", func() error {
		if from > 0 {
			return s.backend.replaceFrom(from, sealed)
		}
		return s.backend.StoreLogs(sealed)
	})
	if err == nil && s.progress != nil {
		s.progress.setIndex(last)
	}
	return err
}

// replacedBy returns the first index to delete before the entry at index next is stored, or 0 if nothing needs to be
// deleted.
func (s *checksumStore) replacedBy(next uint64) (from uint64, err error) {
	defer recoverFault(&err)()
	if s.truncateFrom.Swap(0) == next {
		return next, nil
	}
	last, err := s.backend.LastIndex()
	if last > 0 && last+1 < next {
		return 1, err // the log predates a restored snapshot, and deleting it failed earlier
	}
	return 0, err
}

// DeleteRange deletes entries. Raft truncates the tail of the log just before it stores a new leader's entries there,
// and assumes that the old tail still exists if that write fails. Truncation of the tail is therefore deferred and made
// part of that write.
func (s *checksumStore) DeleteRange(lo, hi uint64) error {
	last, err := s.backend.LastIndex()
	if err != nil {
		return err
	}
	if hi >= last {
		if lo > newestSnapshot(s.snapshots).Index {
			s.truncateFrom.Store(lo)
			return nil
		}
		if err := s.lowerProgress(lo - 1); err != nil {
			return err
		}
	}
	return s.write("delete", func() error { return s.backend.DeleteRange(lo, hi) })
}

// lowerProgress lowers the last index in the progress file to index, if it is higher. It is called before the log is
// truncated, because the progress file must never be ahead of the log.
func (s *checksumStore) lowerProgress(index uint64) error {
	if s.progress == nil {
		return nil
	}
	return s.write("progress", func() error { return s.progress.lowerIndex(index) })
}

// newestSnapshot returns the metadata of the newest snapshot, or zero values.
func newestSnapshot(s raft.SnapshotStore) raft.SnapshotMeta {
	if all, err := s.List(); err == nil && len(all) > 0 {
		return *all[0]
	}
	return raft.SnapshotMeta{}
}

// logChecksum covers every field of an entry that Raft uses.
func logChecksum(l *raft.Log) uint32 {
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], l.Index)
	binary.BigEndian.PutUint64(head[8:], l.Term)
	head[16] = byte(l.Type)
	return crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, l.Data)
}

// Set stores a value such as Raft's vote. Raft would panic on an error, so errors are passed to s.fatal instead.
func (s *checksumStore) Set(key, val []byte) error {
	err := s.write("stable", func() error {
		return s.backend.Set(key, binary.BigEndian.AppendUint32(val[:len(val):len(val)], valueChecksum(key, val)))
	})
	if err != nil {
		return s.fatal(err)
	}
	return nil
}

func (s *checksumStore) Get(key []byte) ([]byte, error) {
	val, err := s.get(key)
	if errors.Is(err, errCorrupt) {
		return nil, s.fatal(err)
	}
	return val, err
}

func (s *checksumStore) get(key []byte) (val []byte, err error) {
	defer recoverFault(&err)()
	b, err := s.backend.Get(key)
	if err != nil || len(b) == 0 {
		return nil, errNotFound
	}
	if len(b) < 4 {
		return nil, fmt.Errorf("%w: value %q", errCorrupt, key)
	}
	val = b[:len(b)-4]
	if binary.BigEndian.Uint32(b[len(val):]) != valueChecksum(key, val) {
		return nil, fmt.Errorf("%w: value %q", errCorrupt, key)
	}
	return val, nil
}

// errNotFound must keep this exact text, because Raft matches on it.
var errNotFound = errors.New("not found")

func (s *checksumStore) SetUint64(key []byte, val uint64) error {
	if err := s.Set(key, binary.BigEndian.AppendUint64(nil, val)); err != nil {
		return err
	}
	if s.progress != nil && string(key) == keyTerm {
		s.progress.setTerm(val)
	}
	return nil
}

func (s *checksumStore) GetUint64(key []byte) (uint64, error) {
	b, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(b) != 8 {
		return 0, s.fatal(fmt.Errorf("%w: value %q", errCorrupt, key))
	}
	return binary.BigEndian.Uint64(b), nil
}

// keyTerm is Raft's key for the highest term it has seen.
const keyTerm = "CurrentTerm"

func valueChecksum(key, val []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, val)
}
