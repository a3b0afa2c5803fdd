package consensus

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// MaxSnapshot is the maximum size in bytes of a snapshot that this node reads. It is the state size limit plus headroom
// for framing, settings and node records.
const MaxSnapshot = 2*state.MaxBytes + state.MaxEntriesSize + 32<<20

// fsm is Raft's state machine. Raft calls Apply and Restore from one goroutine.
type fsm struct {
	// decoded is the snapshot that Raft is about to restore at startup. Decoding it again would double the time and the memory.
	decoded atomic.Pointer[state.State]

	state   atomic.Pointer[state.State]
	changes chan struct{} // signals that state changed
	onApply func(*meshpb.Command)
	ids     appliedIDs

	mu      sync.Mutex    // guards applied
	applied chan struct{} // closed and replaced on every state update
}

// outcome is the result that Apply returns to the server that proposed the command.
type outcome struct {
	*meshpb.Result
	term uint64
}

func newFSM(onApply func(*meshpb.Command)) *fsm {
	f := &fsm{changes: make(chan struct{}, 1), onApply: onApply, applied: make(chan struct{})}
	f.state.Store(state.New())
	return f
}

func (f *fsm) Apply(l *raft.Log) any {
	var cmd meshpb.Command
	if err := proto.Unmarshal(l.Data, &cmd); err != nil {
		return outcome{&meshpb.Result{Error: &meshpb.Error{Kind: meshpb.Error_INVALID, Message: "cannot decode command"}}, l.Term}
	}
	if f.onApply != nil {
		f.onApply(&cmd)
	}
	before := f.state.Load()
	next, res := state.Apply(before, &cmd)
	f.set(next.AtIndex(l.Index))
	if next != before {
		f.signalChange()
	}
	res.Index = l.Index
	f.ids.add(cmd.Id, res)
	return outcome{res, l.Term}
}

func (f *fsm) set(s *state.State) {
	f.state.Store(s)
	f.mu.Lock()
	defer f.mu.Unlock()
	close(f.applied)
	f.applied = make(chan struct{})
}

// next returns a channel that is closed on the next state update.
func (f *fsm) next() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.applied
}

func (f *fsm) signalChange() {
	select {
	case f.changes <- struct{}{}:
	default:
	}
}

func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	return (*snapshot)(f.state.Load()), nil
}

func (f *fsm) Restore(r io.ReadCloser) error {
	defer r.Close()
	if s := f.decoded.Swap(nil); s != nil {
		f.set(s)
		f.signalChange()
		return nil
	}
	b, err := io.ReadAll(io.LimitReader(r, MaxSnapshot+1))
	if err != nil {
		return fmt.Errorf("consensus: read snapshot: %w", err)
	}
	if len(b) > MaxSnapshot {
		return errors.New("consensus: snapshot too large")
	}
	s, err := state.Decode(b)
	if err != nil {
		return err
	}
	f.set(s)
	f.signalChange()
	return nil
}

type snapshot state.State

func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write((*state.State)(s).Encode()); err != nil {
		sink.Cancel()
		return err
	}
	return sink.Close()
}

func (s *snapshot) Release() {}
