package consensus

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"maille/mesh/filesystem"
)

// A store consists of these files:
//
//	raft.db      Raft's log and votes
//	snapshots/   Raft's snapshots
//	incarnation  ID of the store; exists if raft.db was initialised
//	progress     last log index and term, see progress
//	damaged/     the most recent store that was found to be damaged
const (
	dbFile          = "raft.db"
	snapshotDir     = "snapshots" // name chosen by Raft
	incarnationFile = "incarnation"
	progressFile    = "progress"
	damagedDir      = "damaged"
)

// keyIncarnation is the key under which raft.db stores the same ID as the incarnation file. The two differ if raft.db
// was emptied or replaced with another store's file.
var keyIncarnation = []byte("Incarnation")

// lockTimeout is how long Open waits for another process to close the store.
const lockTimeout = time.Second

// keepSnapshots is the number of snapshots to retain: the newest, and an older one in case the newest is corrupt.
const keepSnapshots = 2

type files struct {
	store       *checksumStore
	snapshots   raft.SnapshotStore
	incarnation string
	damaged     bool // true if this store replaced a damaged one
	close       func() error
}

// openFiles opens the store in cfg.Dir. It creates a new one if there is none or if it is
// damaged.
func openFiles(cfg Config) (*files, error) {
	if cfg.Dir == "" {
		return memoryFiles(cfg), nil
	}
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("consensus: %w", err)
	}
	if !HasStore(cfg.Dir) {
		return createFiles(cfg)
	}
	f, err := reopenFiles(cfg)
	if errors.Is(err, errCorrupt) {
		cfg.Log.Error("store is damaged; creating a new one", "dir", cfg.Dir, "err", err)
		return replaceFiles(cfg)
	}
	return f, err
}

// HasStore reports whether dir may contain a store, even a damaged one.
func HasStore(dir string) bool {
	_, noMarker := os.Stat(filepath.Join(dir, incarnationFile))
	_, noDB := os.Stat(filepath.Join(dir, dbFile))
	return !errors.Is(noMarker, fs.ErrNotExist) || !errors.Is(noDB, fs.ErrNotExist)
}

// memoryFiles returns an in-memory store.
func memoryFiles(cfg Config) *files {
	snapshots := raft.NewInmemSnapshotStore()
	return &files{
		store:       newChecksumStore(memoryStore{raft.NewInmemStore()}, snapshots, nil, cfg.Disk),
		snapshots:   snapshots,
		incarnation: newIncarnation(),
		close:       func() error { return nil },
	}
}

func newIncarnation() string { return strings.ToLower(rand.Text()[:13]) }

// replaceFiles moves the store in cfg.Dir to the "damaged" subdirectory, replacing that directory's contents, and
// creates a new store.
func replaceFiles(cfg Config) (*files, error) {
	aside := filepath.Join(cfg.Dir, damagedDir)
	if err := os.RemoveAll(aside); err != nil {
		return nil, fmt.Errorf("consensus: %w", err)
	}
	if err := os.Mkdir(aside, 0o700); err != nil {
		return nil, fmt.Errorf("consensus: %w", err)
	}
	// Move the incarnation file last. If the move is interrupted, the next startup finds that file without a database
	// and treats the store as damaged.
	for _, name := range []string{dbFile, snapshotDir, progressFile, incarnationFile} {
		err := os.Rename(filepath.Join(cfg.Dir, name), filepath.Join(aside, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("consensus: %w", err)
		}
	}
	f, err := createFiles(cfg)
	if err == nil {
		f.damaged = true
	}
	return f, err
}

func createFiles(cfg Config) (*files, error) {
	f, err := openStore(cfg)
	if err != nil {
		return nil, err
	}
	f.incarnation = newIncarnation()
	if err := f.store.Set(keyIncarnation, []byte(f.incarnation)); err != nil {
		f.close()
		return nil, fmt.Errorf("consensus: %w", err)
	}
	// Raft starts only after this file is durable, so a store without it has never cast a vote.
	if err := filesystem.WriteFile(filepath.Join(cfg.Dir, incarnationFile), []byte(f.incarnation+"\n"), 0o600); err != nil {
		f.close()
		return nil, fmt.Errorf("consensus: %w", err)
	}
	return f, nil
}

// reopenFiles fully verifies and then opens an existing store. It returns errCorrupt if the store must not be used.
func reopenFiles(cfg Config) (*files, error) {
	marker, err := os.ReadFile(filepath.Join(cfg.Dir, incarnationFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("consensus: %w", err)
	}
	incarnation := strings.TrimSpace(string(marker))
	if incarnation == "" {
		return nil, fmt.Errorf("%w: no incarnation", errCorrupt)
	}
	if err := verify(cfg.Dir, incarnation); err != nil {
		return nil, err
	}
	f, err := openStore(cfg)
	if err != nil {
		return nil, err
	}
	f.incarnation = incarnation
	if err := f.deleteObsoleteLog(); err != nil {
		return nil, errors.Join(err, f.close())
	}
	return f, nil
}

// deleteObsoleteLog deletes the log if it is not contiguous with the newest snapshot. This happens when the server
// received the snapshot from another server and stopped before deleting its log.
func (f *files) deleteObsoleteLog() error {
	s := newestSnapshot(f.snapshots)
	first, err := f.store.FirstIndex()
	if err != nil || first == 0 || first > s.Index {
		return err
	}
	last, err := f.store.LastIndex()
	if err != nil {
		return err
	}
	var l raft.Log
	if s.Index <= last {
		if err := f.store.GetLog(s.Index, &l); err != nil || l.Term == s.Term {
			return err
		}
	}
	return f.store.DeleteRange(first, last)
}

func openStore(cfg Config) (_ *files, err error) {
	defer recoverFault(&err)()
	db, err := openDB(cfg.Dir, false)
	if err != nil {
		return nil, err
	}
	snapshots, err := openSnapshots(cfg.Dir, cfg.Log)
	if err != nil {
		db.Close()
		return nil, err
	}
	p, err := openProgress(filepath.Join(cfg.Dir, progressFile))
	if err != nil {
		db.Close()
		return nil, fmt.Errorf("consensus: %w", err)
	}
	return &files{
		store:     newChecksumStore(db, snapshots, p, cfg.Disk),
		snapshots: snapshots,
		close:     func() error { return errors.Join(db.Close(), p.close()) },
	}, nil
}

// verify checks the checksum of every log entry and value. It opens the file read-only, because
// bbolt modifies its free list when it opens a file for writing, and that list may be damaged.
func verify(dir, incarnation string) (err error) {
	if st, err := os.Stat(filepath.Join(dir, dbFile)); err != nil || st.Size() == 0 {
		return fmt.Errorf("%w: %s is missing or empty", errCorrupt, dbFile)
	}
	defer recoverFault(&err)()
	db, err := openDB(dir, true)
	if err != nil {
		return err
	}
	// After a panic inside bbolt, Close may wait forever for an unfinished transaction. In that case the file is left
	// open, and is later moved aside.
	clean := false
	defer func() {
		if clean {
			db.Close()
		}
	}()
	err = verifyDB(newChecksumStore(db, nil, nil, nil), dir, incarnation)
	clean = true
	return err
}

func verifyDB(s *checksumStore, dir, incarnation string) error {
	id, err := s.get(keyIncarnation)
	if err != nil || string(id) != incarnation {
		return fmt.Errorf("%w: store has incarnation %q, expected %q", errCorrupt, id, incarnation)
	}
	term, err := s.GetUint64([]byte(keyTerm))
	if err != nil && !errors.Is(err, errNotFound) {
		return err
	}
	for _, key := range []string{"LastVoteTerm", "LastVoteCand"} {
		if _, err := s.Get([]byte(key)); err != nil && !errors.Is(err, errNotFound) {
			return err
		}
	}
	first, err := s.FirstIndex()
	if err != nil {
		return fmt.Errorf("%w: %v", errCorrupt, err)
	}
	last, err := s.LastIndex()
	if err != nil {
		return fmt.Errorf("%w: %v", errCorrupt, err)
	}
	var entry raft.Log
	for i := first; i <= last && last > 0; i++ {
		if err := s.GetLog(i, &entry); err != nil {
			return fmt.Errorf("%w: entry %d of %d to %d: %v", errCorrupt, i, first, last, err)
		}
	}
	snapshots, err := openSnapshots(dir, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	return checkProgress(filepath.Join(dir, progressFile), max(last, newestSnapshot(snapshots).Index), term)
}

func openSnapshots(dir string, log *slog.Logger) (raft.SnapshotStore, error) {
	s, err := raft.NewFileSnapshotStoreWithLogger(dir, keepSnapshots, raftLogger(log))
	if err != nil {
		return nil, fmt.Errorf("consensus: snapshots: %w", err)
	}
	return s, nil
}
