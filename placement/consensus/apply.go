package consensus

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Errors returned by Apply and by membership changes.
var (
	// ErrNotLeader indicates that nothing was proposed, because only the leader accepts commands.
	ErrNotLeader = errors.New("consensus: not the leader")
	// ErrUncertain indicates that the command was proposed and may or may not take effect. All commands in package
	// state are safe to retry.
	ErrUncertain = errors.New("consensus: outcome unknown")
	// ErrBusy indicates that nothing was proposed, because too many commands are in flight.
	ErrBusy = errors.New("consensus: too many commands in flight")
	// ErrStopped indicates that the server was closed or has abandoned Raft (see Failed).
	ErrStopped = errors.New("consensus: stopped")
)

const (
	// maxInFlight limits the number of operations in flight. It fits the rooms of a large node that has failed, and
	// they commit within defaultTimeout at an RTT of 300 ms.
	maxInFlight = 4 * maxBatchEntries
	// defaultTimeout is the timeout for an operation whose context has no deadline.
	defaultTimeout = 2 * time.Second
	// maxCommandSize is the maximum size of an encoded command, in bytes. The limit is this high mainly to accommodate
	// room and agent metadata.
	maxCommandSize = 3 << 20
)

// Apply commits cmd and returns the result of state.Apply, which is the same on every server.
// It returns by the context's deadline, or within 2 s if there is none. If the outcome is
// unknown by then, because the disk stalls or there is no quorum, the error is ErrUncertain.
func (c *Consensus) Apply(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error) {
	b, err := proto.Marshal(cmd)
	if err != nil {
		return nil, fmt.Errorf("consensus: encode command: %w", err)
	}
	if len(b) > maxCommandSize {
		return nil, fmt.Errorf("consensus: command too large (%d bytes)", len(b))
	}
	if cmd.GetId() != 0 {
		if err := c.Settle(ctx); err != nil {
			return nil, err
		}
		if res := c.fsm.duplicate(cmd); res != nil {
			return res, nil
		}
	}
	var res *meshpb.Result
	err = c.runOp(ctx, func(enqueue time.Duration) error {
		f := c.raft.Apply(b, enqueue)
		err := c.await(f)
		if err == nil {
			done := f.Response().(outcome)
			res = done.Result
			c.commits.add(commit{index: f.Index(), term: done.term})
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return res, nil
}

// runOp runs one Raft operation and returns by the caller's deadline. Raft's own timeouts only cover enqueueing the
// operation. After that, a stalled disk blocks the operation and its goroutine until Raft is shut down.
func (c *Consensus) runOp(ctx context.Context, op func(enqueue time.Duration) error) error {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
	}
	if c.ctx.Err() != nil || c.Failed() != nil {
		return ErrStopped
	}
	select {
	case c.inFlight <- struct{}{}:
	default:
		return ErrBusy
	}
	deadline, _ := ctx.Deadline()
	done := make(chan error, 1)
	fault.Critical(nil, func() {
		defer func() { <-c.inFlight }()
		// Raft treats 0 as no timeout.
		done <- op(max(time.Until(deadline), time.Millisecond))
	})
	select {
	case err := <-done:
		return mapError(err)
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUncertain, ctx.Err())
	case <-c.raftDown:
		return ErrStopped
	}
}

// await waits until a future resolves or Raft has shut down. Raft 1.7.3 never resolves a future that is still queued at
// shutdown unless the future's ShutdownCh field is set, and Raft sets that field only on its internal futures. The
// field belongs to an unexported struct, so await has to set it through reflection.
func (c *Consensus) await(f raft.Future) error {
	if down := reflect.Indirect(reflect.ValueOf(f)).FieldByName("ShutdownCh"); down.CanSet() { // missing if the future failed immediately
		down.Set(reflect.ValueOf(c.raftDown))
	}
	return f.Error()
}

func mapError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return ErrNotLeader
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return ErrBusy
	case errors.Is(err, raft.ErrRaftShutdown):
		return ErrStopped
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrAbortedByRestore):
		return fmt.Errorf("%w: %w", ErrUncertain, err)
	default:
		return fmt.Errorf("consensus: %w", err)
	}
}
