package consensus

import (
	"sync"

	meshpb "maille/proto/mesh"
)

// appliedIDLimit is the number of command IDs in one generation. At 200 updates per second it covers more than a minute,
// by which time a stalled connection between nodes has been closed.
const appliedIDLimit = 1 << 14

// appliedIDs remembers the recent successful commands that have an ID (Ongaro's thesis, section 6.3). An attempt that a
// partition has delayed can reach the leader after its retry and after later writes, and must not undo those.
type appliedIDs struct {
	mu                sync.Mutex // guards current and previous
	current, previous map[uint64]appliedCommand
}

type appliedCommand struct {
	index   uint64
	version int64
}

func (a *appliedIDs) add(id uint64, res *meshpb.Result) {
	if id == 0 || res.Error != nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.current == nil || len(a.current) >= appliedIDLimit {
		a.current, a.previous = make(map[uint64]appliedCommand), a.current
	}
	a.current[id] = appliedCommand{res.Index, res.Version}
}

// result returns the result of a command without its room, or nil if the ID is unknown.
func (a *appliedIDs) result(id uint64) *meshpb.Result {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, generation := range []map[uint64]appliedCommand{a.current, a.previous} {
		if c, ok := generation[id]; ok {
			return &meshpb.Result{Index: c.index, Version: c.version}
		}
	}
	return nil
}

// duplicate returns the result for a command that has already been applied, or nil if cmd must be proposed.
func (f *fsm) duplicate(cmd *meshpb.Command) *meshpb.Result {
	res := f.ids.result(cmd.Id)
	if update := cmd.GetUpdateRoom(); res != nil && update != nil {
		if res.Room = f.state.Load().Room(update.Name); res.Room.GetEpoch() != update.Epoch {
			return nil // the room has closed, so the command is rejected
		}
	}
	return res
}
