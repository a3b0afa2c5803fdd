package consensus

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// The functions in this file operate on the store of a stopped server. They are used to recover a cluster that has
// permanently lost a majority of its voters.

// ErrInUse indicates that another process has the store open.
var ErrInUse = errors.New("consensus: the store is in use")

// ErrNoStore indicates that a directory contains no store, or a store that is not part of a cluster.
var ErrNoStore = errors.New("consensus: no cluster store found")

// Stored describes the contents of a stopped server's store.
type Stored struct {
	snapshot *state.State // the newest, or nil

	Index   uint64 // last log index; the server with the highest one is the most up to date
	Servers []Server
	State   *state.State
}

// Inspect reads the store in dir. It fails with ErrNoStore, ErrInUse, or an error that describes the corruption.
func Inspect(dir string) (Stored, error) {
	f, err := openStopped(dir)
	if err != nil {
		return Stored{}, err
	}
	s, _, err := f.load()
	return s, errors.Join(err, f.close())
}

// Recover makes the named stopped server the only member of its cluster, keeping all its stored state. When restarted,
// it becomes the leader and adds the other nodes. See Restore for the meaning of now.
func Recover(name, dir string, now time.Time) (Stored, error) {
	f, err := openStopped(dir)
	if err != nil {
		return Stored{}, err
	}
	s, term, err := f.load()
	if err == nil {
		err = f.reset(name, s.State, max(uint64(now.UnixMilli()), s.Index+1), term+1)
	}
	return s, errors.Join(err, f.close())
}

// Restore creates a store in dir that makes the named stopped server the only member of a cluster with state s. Any
// existing store is moved to the "damaged" subdirectory.
//
// The log index and the epochs of new rooms continue from now in Unix milliseconds, which is higher than any value a
// cluster has used. Other servers and nodes therefore discard any state that is newer than s.
func Restore(name, dir string, s *state.State, now time.Time) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("consensus: %w", err)
	}
	// A process that has the store open would keep writing to it after the move.
	if old, err := openDB(dir, true); err == nil {
		old.Close()
	} else if errors.Is(err, ErrInUse) {
		return err
	}
	if s.Format() < state.Format {
		s = fromFormat1(name, dir, s)
	}
	f, err := replaceFiles(stoppedConfig(dir))
	if err != nil {
		return err
	}
	return errors.Join(f.reset(name, s, uint64(now.UnixMilli()), 1), f.close())
}

// fromFormat1 converts a snapshot of store format 1. The earliest of those have no entries, and restoring one must not
// erase the keys and SIP trunks in dir: in its store, or else in the shared.db that the node then imports.
func fromFormat1(name, dir string, s *state.State) *state.State {
	if old, err := Inspect(dir); err == nil && old.State.Format() > s.Format() && len(slices.Collect(s.Entries())) == 0 {
		return s.WithEntriesOf(old.State)
	}
	set := &meshpb.SetFormat{Format: state.Format, Importers: []string{name}}
	s, _ = state.Apply(s, &meshpb.Command{Body: &meshpb.Command_SetFormat{SetFormat: set}}) // cannot be rejected
	return s
}

func stoppedConfig(dir string) Config { return Config{Dir: dir, Log: slog.New(slog.DiscardHandler)} }

func openStopped(dir string) (*files, error) {
	if _, err := os.Stat(filepath.Join(dir, incarnationFile)); err != nil {
		return nil, fmt.Errorf("%w in %s", ErrNoStore, dir)
	}
	return reopenFiles(stoppedConfig(dir))
}

// load replays the whole log as if all of it were committed, and returns the resulting state and the last term.
func (f *files) load() (s Stored, term uint64, err error) {
	var conf raft.Configuration
	machine := newFSM(nil)
	if snap := newestSnapshot(f.snapshots); snap.ID != "" {
		_, r, err := f.snapshots.Open(snap.ID)
		if err != nil {
			return s, 0, fmt.Errorf("%w: snapshot: %v", errCorrupt, err)
		}
		if err := machine.Restore(r); err != nil {
			return s, 0, err
		}
		s.snapshot = machine.state.Load()
		machine.set(s.snapshot.Fork()) // the log may end in commands that are never committed
		s.Index, term, conf = snap.Index, snap.Term, snap.Configuration
	}
	last, err := f.store.LastIndex()
	if err != nil {
		return s, 0, err
	}
	for i := s.Index + 1; i <= last; i++ {
		var l raft.Log
		if err := f.store.GetLog(i, &l); err != nil {
			return s, 0, err
		}
		switch l.Type {
		case raft.LogCommand:
			machine.Apply(&l)
		case raft.LogConfiguration:
			conf = raft.DecodeConfiguration(l.Data)
		}
		s.Index, term = i, l.Term
	}
	if s.Index == 0 {
		return s, 0, ErrNoStore
	}
	s.State, s.Servers = machine.state.Load(), serversOf(conf)
	current, err := f.store.GetUint64([]byte(keyTerm))
	if errors.Is(err, errNotFound) {
		err = nil
	}
	return s, max(term, current), err
}

// reset replaces the log with a snapshot of s at index, in which this server is the only member.
func (f *files) reset(name string, s *state.State, index, term uint64) error {
	if err := f.store.SetUint64([]byte(keyTerm), term); err != nil {
		return err
	}
	conf := raft.Configuration{Servers: []raft.Server{{
		Suffrage: raft.Voter, ID: serverID(name, f.incarnation), Address: serverAddress(name, f.incarnation),
	}}}
	_, addresses := raft.NewInmemTransport("") // only used to encode the server's address
	sink, err := f.snapshots.Create(raft.SnapshotVersionMax, index, term, conf, index, addresses)
	if err != nil {
		return fmt.Errorf("consensus: %w", err)
	}
	if err := (*snapshot)(s.AtEpoch(index)).Persist(sink); err != nil {
		return fmt.Errorf("consensus: %w", err)
	}
	return f.deleteObsoleteLog()
}
