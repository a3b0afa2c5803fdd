package placement

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	meshpb "maille/proto/mesh"
)

const (
	historyDuration = 30 * time.Second // how long clients run while faults are injected
	// histories is the number of histories to check. Set HISTORIES=1000 in the environment to check more.
	histories = 12
	// checkTimeout limits the wall-clock time spent checking one history. A check normally takes milliseconds.
	checkTimeout = 30 * time.Second
)

// recorder records the clients' operations and the epochs they have observed.
type recorder struct {
	start time.Time

	mu     sync.Mutex
	ops    []porcupine.Operation // guarded by mu
	epochs map[string]uint64     // guarded by mu; by room
}

func (r *recorder) now() int64 { return int64(time.Since(r.start)) }

func (r *recorder) known(room string) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.epochs[room]
}

func (r *recorder) add(client int, in input, called int64, out output) {
	r.mu.Lock()
	defer r.mu.Unlock()
	end := r.now()
	if !out.known {
		end = 1 << 62 // the operation may still take effect
	}
	r.ops = append(r.ops, porcupine.Operation{ClientId: client, Input: in, Output: out, Call: called, Return: end})
	r.epochs[in.room] = max(r.epochs[in.room], out.room.epoch)
}

// command returns the command that a client sends for an operation.
func (in input) command(sid string) *meshpb.Command {
	region := in.node[:1]
	switch in.kind {
	case create:
		// Keep the leader from closing empty rooms, because the model only covers client operations.
		settings := &meshpb.RoomSettings{EmptyTimeoutS: 3600, DepartureTimeoutS: 3600}
		return &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: in.room, Sid: sid, Settings: settings, Region: region, Node: in.node}}}
	case place:
		return &meshpb.Command{Body: &meshpb.Command_ServeRoom{ServeRoom: &meshpb.ServeRoom{Name: in.room, Epoch: in.epoch, Region: region, Node: in.node}}}
	case move:
		return &meshpb.Command{Body: &meshpb.Command_UnserveRoom{UnserveRoom: &meshpb.UnserveRoom{Name: in.room, Epoch: in.epoch, Node: in.node}}}
	default:
		return &meshpb.Command{Body: &meshpb.Command_CloseRoom{CloseRoom: &meshpb.CloseRoom{Name: in.room, Epoch: in.epoch}}}
	}
}

// perform runs one operation through a node, without retries. It returns false if nothing was sent.
func perform(ctx context.Context, n *node, in input, sid string, relay string) (output, bool) {
	if in.kind == read {
		if !n.raft.IsLeader() || n.raft.Barrier(ctx) != nil {
			return output{}, false
		}
		return output{known: true, room: seen(n.raft.State().Room(in.room))}, true
	}
	var res *meshpb.Result
	try := func(ctx context.Context, to route) (err error) {
		res, err = n.svc.submitTo(ctx, to, in.command(sid))
		return err
	}
	var err error
	if relay != "" {
		err = try(ctx, route{node: relay, relay: true})
	} else if tried, tryErr := n.svc.tryLeader(ctx, "", try); tried != "" {
		err = tryErr
	} else {
		return output{}, false
	}
	var e *Error
	switch {
	case err == nil:
		return output{known: true, room: seen(res.GetRoom())}, true
	case errors.Is(err, ErrNotLeader):
		return output{}, false
	case errors.As(err, &e) && !errors.Is(err, ErrNoQuorum):
		return output{known: true, err: e.Kind}, true
	}
	return output{}, true
}

// runClient runs one client, which performs random operations on three rooms until ctx is done.
func (m *mesh) runClient(ctx context.Context, client int, rng *rand.Rand, r *recorder) {
	for i := 0; ctx.Err() == nil; i++ {
		time.Sleep(time.Duration(rng.IntN(800)) * time.Millisecond)
		up := m.up()
		from, other := up[rng.IntN(len(up))], up[rng.IntN(len(up))]
		in := input{kind: opKind(rng.IntN(int(opKinds))), room: string(rune('a' + rng.IntN(3))), node: []string{"l1", "m1", "p1"}[rng.IntN(3)]}
		in.epoch = r.known(in.room)
		relay := ""
		if rng.IntN(4) == 0 && other != from {
			relay = other.name
		}
		if in.kind == read {
			for _, n := range up {
				if n.raft.IsLeader() {
					from = n // may be a deposed leader that has not noticed yet
				}
			}
		}
		called := r.now()
		opCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), attemptTimeout)
		out, sent := perform(opCtx, from, in, fmt.Sprintf("RM_%d_%d", client, i), relay)
		cancel()
		if sent {
			r.add(client, in, called, out)
		}
	}
}

// injectFaults cuts links, isolates, crashes and restarts nodes, and stalls disks until ctx is done. All faults are
// healed by the time it returns. No fault lasts long enough for the leader to remove a node from its rooms (holdDown)
// or for a node to abandon Raft.
func (m *mesh) injectFaults(ctx context.Context, rng *rand.Rand, stall func(node string, d time.Duration)) {
	names := []string{"l1", "m1", "p1"}
	for ctx.Err() == nil {
		time.Sleep(time.Duration(1000+rng.IntN(2000)) * time.Millisecond)
		rng.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		a, b := names[0], names[1]
		lasts := time.Duration(500+rng.IntN(5000)) * time.Millisecond
		switch rng.IntN(4) {
		case 0:
			m.net.Cut(a, b)
			time.Sleep(lasts)
			m.net.Heal(a, b)
		case 1:
			m.net.Isolate(a)
			time.Sleep(lasts)
			m.net.Rejoin(a)
		case 2:
			m.kill(a)
			time.Sleep(lasts)
			m.net.Revive(a)
			m.start(a, m.node(a).host, 3)
		case 3:
			stall(a, min(lasts, 4*time.Second))
		}
	}
}

// Room operations are linearizable regardless of which faults occur. After the faults, all nodes recover and converge
// on the same state.
func TestRoomsAreLinearizable(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	known, all, seeds := 0, 0, histories
	if n, err := strconv.Atoi(os.Getenv("HISTORIES")); err == nil {
		seeds = n
	}
	for seed := range uint64(seeds) {
		r := &recorder{epochs: map[string]uint64{}}
		dir := memTempDir(t)
		synctest.Test(t, func(t *testing.T) { run(t, dir, seed, r) })
		switch porcupine.CheckOperationsTimeout(roomModel, r.ops, checkTimeout) {
		case porcupine.Illegal:
			slices.SortFunc(r.ops, func(a, b porcupine.Operation) int { return int(a.Call - b.Call) })
			for _, op := range r.ops {
				t.Logf("%8v %8v  %s", time.Duration(op.Call).Round(time.Millisecond), time.Duration(op.Return).Round(time.Millisecond), roomModel.DescribeOperation(op.Input, op.Output))
			}
			t.Fatalf("seed %d: not linearizable", seed)
		case porcupine.Unknown:
			t.Logf("seed %d: not decided within %v", seed, checkTimeout)
		}
		for _, op := range r.ops {
			all++
			if op.Output.(output).known {
				known++
			}
		}
	}
	t.Logf("%d operations, %d answered", all, known)
	if known < seeds*30 {
		t.Errorf("only %d of %d operations were answered: the histories prove little", known, all)
	}
}

// memTempDir returns a temporary directory on tmpfs if the host has one. The test simulates process crashes, not host
// crashes, so fsync would only waste time.
func memTempDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "maille-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func run(t *testing.T, dir string, seed uint64, r *recorder) {
	m := newMesh(t, dir)
	defer m.close()
	stalled := map[string]time.Time{}
	var mu sync.Mutex // guards stalled
	m.disk = func(node string) {
		mu.Lock()
		until := stalled[node]
		mu.Unlock()
		if d := time.Until(until); d > 0 {
			time.Sleep(d)
		}
	}
	for i, name := range []string{"l1", "m1", "p1"} {
		m.start(name, m.net.Host(name, name[:1], fmt.Sprintf("10.0.0.%d", i+1)), 3)
	}
	m.leader(3, 3)
	r.start = time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), historyDuration)
	defer cancel()
	var tasks sync.WaitGroup
	for client := range 4 {
		tasks.Go(func() { m.runClient(ctx, client, rand.New(rand.NewPCG(seed, uint64(client))), r) })
	}
	m.injectFaults(ctx, rand.New(rand.NewPCG(seed, 99)), func(node string, d time.Duration) {
		mu.Lock()
		stalled[node] = time.Now().Add(d)
		mu.Unlock()
		time.Sleep(d)
	})
	tasks.Wait()

	m.leader(3, 3)
	for _, n := range m.up() {
		a := m.joinWithRetry(n, "after-"+n.name, n.self.Region)
		m.wait(a.Room+" everywhere", 10*time.Second, func() bool {
			for _, o := range m.up() {
				if o.raft.State().Room(a.Room) == nil {
					return false
				}
			}
			return true
		})
	}
	m.wait("the same state on all nodes", 10*time.Second, func() bool {
		first := m.up()[0].raft.State().Encode()
		return !slices.ContainsFunc(m.up(), func(n *node) bool { return !bytes.Equal(n.raft.State().Encode(), first) })
	})
}
