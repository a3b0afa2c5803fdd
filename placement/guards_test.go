package placement

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/placement/consensus"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// delayedLog commits each command after a second, even if its caller has stopped waiting.
type delayedLog struct {
	Log
	mu    sync.Mutex // guards state
	state *state.State
}

func (*delayedLog) Settle(context.Context) error { return nil }

func (l *delayedLog) State() *state.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

func (l *delayedLog) Apply(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error) {
	done := make(chan *meshpb.Result, 1)
	time.AfterFunc(time.Second, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		next, res := state.Apply(l.state, cmd)
		l.state = next
		done <- res
	})
	select {
	case res := <-done:
		return res, nil
	case <-ctx.Done():
		return nil, consensus.ErrUncertain
	}
}

func TestGuardAdmitsOneWrite(t *testing.T) {
	for name, timeout := range map[string]time.Duration{"in flight": time.Minute, "outcome unknown": time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			log := new(delayedLog)
			log.state, _ = state.Apply(state.New(), &meshpb.Command{Body: &meshpb.Command_SetFormat{SetFormat: &meshpb.SetFormat{Format: state.Format}}})
			s := &Service{log: log}
			write := func(key string, timeout time.Duration) *meshpb.Result {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				res, _ := s.propose(ctx, &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: &meshpb.WriteEntries{
					Guards: 1, Overwrite: true, Entries: []*meshpb.Entry{{Key: "guard", Version: 1}, {Key: key, Version: 7}},
				}}})
				return res
			}
			go write("first", timeout)
			time.Sleep(100 * time.Millisecond)
			if res := write("second", time.Minute); !res.GetConflict() || log.State().Entry("second") != nil {
				t.Errorf("%s: the second write returned %v, want a conflict", name, res)
			}
			if res := write("first", time.Minute); res.GetConflict() || res.GetVersion() != 7 {
				t.Errorf("%s: a retry of the first write returned %v, want its original result", name, res)
			}
		})
	}
}
