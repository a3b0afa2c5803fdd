package egress

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"maille/node/cluster"
	"maille/node/egress/statemachine"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// downDelay is how long a node must be down before its recordings are taken over, which gives a dropped link time
	// to reconnect. A link is declared dead after 1.2 s of silence, so a takeover starts about 2 s after the failure
	// on an idle machine.
	downDelay = 500 * time.Millisecond
	// writeDelay is how long after a write its node is assumed to be running. This is needed for releases before
	// v0.3.0, which write every second but cannot confirm that another node is still reachable.
	writeDelay = 2 * time.Second
	// takeoverStagger is the additional time that each takeover candidate waits after the one ranked before it.
	takeoverStagger = 4 * time.Second
	// linkTimeout is how long a node that has just started waits for its links before it takes over anything. With a
	// quorum, it waits only resumeDelay for recordings that no other node owns.
	linkTimeout = 5 * time.Second
	resumeDelay = 2 * time.Second
	// replicationTimeout is how long a node waits for Raft to replicate a recording's room before it treats the room as
	// closed. A restarted node reads its stored recordings immediately, but rooms only once Raft has a leader.
	replicationTimeout = time.Minute
	// orphanInterval is how often orphans are rechecked, to pick up changes to their rooms and to retry takeovers.
	orphanInterval = time.Second
)

// orphan is an active recording that is not running on any node, because its node is down, has released it, or has
// restarted.
type orphan struct {
	rec  *meshpb.Recording
	info *livekit.EgressInfo
	// found is when this node first saw the orphan. written is when it saw the most recent write to the record.
	found, written time.Time
	// rank is the result of takeoverRank, and ranked is when it last changed.
	rank   int
	ranked time.Time
	// notBefore is the earliest time for the next takeover attempt.
	notBefore time.Time
}

// observe updates an orphan with its current record and this node's rank.
func (o *orphan) observe(rec *meshpb.Recording, info *livekit.EgressInfo, rank int, now time.Time) {
	first := o.rec == nil
	switch beat := time.Unix(0, rec.BeatNs); {
	case first && beat.Before(now):
		o.written = beat
	case first || rec.BeatNs != o.rec.BeatNs:
		o.written = now // the writer's clock may be wrong
	}
	if first || rank != o.rank { // restart the stagger, even long after the failure
		o.rank, o.ranked = rank, now
	}
	o.rec, o.info = rec, info
}

// due returns the time at which this node should take over. This node must be a candidate. down is the time at which
// the orphan's node went down.
func (o *orphan) due(down time.Time) time.Time {
	from := o.ranked
	if o.rec.Node != "" {
		// A stale record can name a node that failed long ago. Waiting for downDelay after o.found gives the real owner
		// time to replace the record.
		from = latest(from, latest(down, o.found).Add(downDelay), o.written.Add(writeDelay))
	}
	if failed := int(o.rec.FailedBuilds); failed > 0 && o.rec.Node == "" {
		from = latest(from, o.written.Add(buildBackoff.Delay(failed-1)))
	}
	return latest(from.Add(cluster.Takeover{Stagger: takeoverStagger}.Wait(o.rank)), o.notBefore)
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// watcher finds orphans, and decides when it is this node's turn to take them over.
type watcher struct {
	*env
	topology  *topology
	registry  *registry
	runner    *runner
	arbiter   *arbiter
	successor *successor

	recheck chan struct{} // signals a new entry in suspects; capacity 1

	mu sync.Mutex // guards suspects
	// suspects holds the nodes that still have to be checked for orphans.
	suspects map[string]bool
}

// suspect asks run to check a node's recordings for orphans. It does not block.
func (w *watcher) suspect(node string) {
	w.mu.Lock()
	w.suspects[node] = true
	w.mu.Unlock()
	signal(w.recheck)
}

// run takes over orphaned recordings until ctx is done. While there are none, it sleeps until suspect is called.
func (w *watcher) run(ctx context.Context) {
	started := time.Now()
	var orphans map[string]*orphan // by egress ID
	var again <-chan time.Time
	for _, row := range w.registry.recordings.Find(activeLabel) { // a restart of the loop loses its orphans
		w.suspect(row.Value.Node)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.recheck:
		case <-again:
		}
		now := time.Now()
		next := now.Add(orphanInterval)
		orphans = w.findOrphans(orphans, now)
		var takeovers sync.WaitGroup // takeovers run concurrently, as each may block on storage
		for _, o := range orphans {
			if o.rank < 0 {
				continue
			}
			down := w.cluster.Health(o.rec.Node).DownSince
			switch due := latest(o.due(down), started.Add(w.startupDelay(o.rec))); {
			case !due.After(now):
				o.notBefore = now.Add(orphanInterval)
				mayBeStale := now.Sub(started) < replicationTimeout || !w.deps.Raft.Quorum()
				w.unit.Go(&takeovers, func() {
					if mayBeStale && w.arbiter.adoptNewer(ctx, o.rec, o.info) {
						return
					}
					if w.deps.Faults.Unit(fault.Recording, nil, "egress", o.info.EgressId).Do(func() { w.successor.takeOver(ctx, o.rec) }) != nil {
						w.registry.failOrphan(o.rec, statemachine.ReasonPanic, string(statemachine.ReasonPanic))
					}
				})
			case due.Before(next):
				next = due
			}
		}
		takeovers.Wait()
		if again = nil; len(orphans) > 0 {
			again = time.After(time.Until(next))
		}
	}
}

// findOrphans returns the orphaned recordings of the nodes in w.suspects and of the nodes that had orphans in the
// previous check.
func (w *watcher) findOrphans(before map[string]*orphan, now time.Time) map[string]*orphan {
	w.mu.Lock()
	nodes := maps.Clone(w.suspects)
	clear(w.suspects)
	w.mu.Unlock()
	for _, o := range before {
		nodes[o.rec.Node] = true
	}
	out := make(map[string]*orphan)
	for node := range nodes {
		if w.topology.runsElsewhere(node) {
			continue
		}
		for _, row := range w.registry.recordings.Find(ownerLabel(node)) {
			if w.runner.job(row.ID) != nil {
				continue
			}
			o := before[row.ID]
			if o == nil {
				o = &orphan{found: now}
			}
			rec, info, rank := row.Value, infoOf(row.Value), -1
			if w.deps.Raft.State().Epoch() >= rec.RoomEpoch || now.Sub(o.found) >= replicationTimeout {
				rank = w.takeoverRank(rec, info)
			}
			o.observe(rec, info, rank, now)
			out[row.ID] = o
		}
	}
	return out
}

// startupDelay returns how long this node waits after startup before it takes over the given orphan.
func (w *watcher) startupDelay(rec *meshpb.Recording) time.Duration {
	if (rec.Node == "" || rec.Node == w.cluster.Self()) && w.deps.Raft.Quorum() {
		return resumeDelay
	}
	return linkTimeout
}

// takeoverRank returns how many nodes are ahead of this one in line to take over an orphan, or -1 if this node is not a
// candidate.
func (w *watcher) takeoverRank(rec *meshpb.Recording, info *livekit.EgressInfo) int {
	var candidates []string
	switch only := onlyOn(rec, currentFile(rec, info)); {
	case w.registry.endTime(rec, info).IsZero():
		candidates = state.ServingNodes(w.topology.room(info.RoomName))
	case only != "" && !w.topology.lost(rec): // an ended recording waits for the node with its chunks
		candidates = []string{only}
	default:
		candidates = w.cluster.Nodes()
	}
	candidates = w.cluster.Succession(candidates)
	if allowed := w.topology.inRegion(rec, info, candidates); len(allowed) > 0 || !w.topology.lost(rec) { // any node can fail a lost recording
		candidates = allowed
	}
	if len(candidates) > 0 { // a build may have failed because of its node
		turn := int(rec.FailedBuilds) % len(candidates)
		candidates = slices.Concat(candidates[turn:], candidates[:turn])
	}
	return slices.Index(w.topology.overloadedLast(candidates), w.cluster.Self())
}
