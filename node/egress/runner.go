package egress

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/egress/plan"
	"maille/node/egress/statemachine"
	"maille/node/work"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// runner owns the jobs of this node, and the other goroutines that Close waits for.
type runner struct {
	*env
	topology  *topology
	registry  *registry
	workspace *workspace
	onExit    func(id string) // called after a job has been removed
	wg        sync.WaitGroup

	mu     sync.Mutex      // guards the fields below
	jobs   map[string]*job // by egress ID
	closed bool
}

func (r *runner) newJob(p *plan.Plan, info *livekit.EgressInfo, rec *meshpb.Recording) *job {
	j := &job{
		env: r.env, topology: r.topology, registry: r.registry, workspace: r.workspace,
		file: currentFile(rec, info), plan: p, room: info.RoomName, info: info, record: rec, term: int(rec.Term),
		log: r.log.With("room", info.RoomName, "egress", info.EgressId), recordChanged: make(chan struct{}, 1),
		started: make(chan time.Time, 1), stop: make(chan statemachine.Reason, 1), failed: make(chan error, 1), leave: func() {},
		healthySince: time.Now(), resumes: rec.Term > 0, writer: work.NewWriter(int64(rec.Term), r.cluster.Self()),
		clock: r.topology.clockOf(rec),
	}
	j.wasShared = rec.OriginNs > 0 && onlyOn(rec, j.file) == ""
	j.roomState.plan, j.roomState.log = p, j.log
	rec.DefaultStorage = p.DefaultStorage
	j.unit = r.deps.Faults.Unit(fault.Recording, func(error) { j.end(statemachine.ReasonPanic) }, "room", info.RoomName, "egress", info.EgressId)
	if j.parser = j.unit; p.Composite() {
		j.parser = r.deps.Faults.Unit(fault.Recording, nil, "room", info.RoomName, "egress", info.EgressId)
	}
	if first := new(livekit.TrackInfo); rec.FirstTrack != nil && proto.Unmarshal(rec.FirstTrack, first) == nil {
		j.roomState.first = &plan.FirstTrack{Info: first, Owner: rec.FirstOwner}
	}
	return j
}

var errClosed = errors.New("this node is shutting down")

// add registers a job and runs it in the background until it ends.
func (r *runner) add(j *job) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return errClosed
	}
	id := j.info.EgressId
	r.jobs[id] = j
	j.checkPause() // CheckPauses could not find the job until now
	r.unit.Go(&r.wg, func() {
		if j.unit.Do(func() { j.run(r.ctx) }) != nil {
			j.abandon(r.ctx)
		}
		r.mu.Lock()
		delete(r.jobs, id)
		r.mu.Unlock()
		r.onExit(id) // the node that superseded the job may have failed in the meantime
	})
	return nil
}

func (r *runner) job(id string) *job {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.jobs[id]
}

func (r *runner) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.jobs)
}

// onCommand applies the latest command to a recording that runs on this node.
func (r *runner) onCommand(id string) {
	j, o := r.job(id), r.registry.lastCommand(id)
	if j == nil || o == nil {
		return
	}
	_ = j.unit.Do(func() {
		if o.Layout != "" {
			j.roomState.setLayout(o.Layout, j.recorder)
		}
		if o.OtherStreams && j.live != nil && j.ended.IsZero() {
			j.live.Stream(o.Streams)
		}
	})
	if o.Stop {
		j.end(statemachine.ReasonStopped)
	}
}

func (r *runner) answerStop(_ context.Context, _ cluster.Scope, q *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	j := r.job(q.EgressId)
	if j == nil {
		return nil, cluster.ErrAbsent
	}
	j.end(statemachine.ReasonStopped)
	return q, nil
}

// spawn runs fn in the background, unless the node is shutting down. It reports whether it does.
func (r *runner) spawn(fn func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.unit.Go(&r.wg, fn)
	}
	return !r.closed
}

// shutDown refuses new work, and asks the background loops and the jobs to end.
func (r *runner) shutDown() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	r.unwatch()
	for _, j := range r.jobs {
		j.end(statemachine.ReasonShutdown)
	}
}
