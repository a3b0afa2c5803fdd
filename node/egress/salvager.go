package egress

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"sync"
	"time"

	"maille/node/egress/storage"
	"maille/node/util/pause"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/backoff"
	"maille/relay/fault"
)

const (
	// salvageInterval is how often the local disk is scanned for chunks that belong to no running job.
	salvageInterval = 10 * time.Second
	// reunionDelay is how long after a node's return the nodes need to agree on its recordings.
	reunionDelay = 2 * time.Second
)

var (
	// waitBackoff applies while chunks wait for another node. It starts again when a node fails or returns.
	waitBackoff = backoff.Exponential{Initial: salvageInterval / 2, Max: time.Hour}
	// failureBackoff is long, because each attempt may encode the whole recording.
	failureBackoff = backoff.Exponential{Initial: 5 * time.Minute, Max: 24 * time.Hour}
)

// chunkSet is the chunks of one of a recording's files.
type chunkSet struct {
	rec  *meshpb.Recording
	info *livekit.EgressInfo
	file int
}

// salvager decides when to salvage the chunks that belong to no running job: those on the local disk, and those in a
// bucket that the purger points out.
type salvager struct {
	*env
	topology  *topology
	registry  *registry
	workspace *workspace
	runner    *runner
	arbiter   *arbiter

	mu        sync.Mutex               // guards the fields below
	sets      map[string]*salvageState // by chunkSetName
	requested map[string]bool
	changed   time.Time // when a node last failed or returned
}

type salvageState struct {
	running, shared bool
	waits, failures int
	notBefore       time.Time
}

// request asks for one salvage of a set that this node may have no chunks of.
func (s *salvager) request(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requested[name] = true
}

// onNodeChange ends the waits, because the node that they are for may have returned.
func (s *salvager) onNodeChange(string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed = time.Now()
	for _, state := range s.sets {
		state.shared = false
		if state.waits > 0 {
			state.waits, state.notBefore = 0, time.Time{}
		}
	}
}

// run scans for chunks until ctx is done.
func (s *salvager) run(ctx context.Context) {
	tick := time.NewTicker(salvageInterval)
	defer tick.Stop()
	for {
		s.scan(ctx)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (s *salvager) scan(ctx context.Context) {
	local := storage.Unfinished(s.workspace.dir)
	s.mu.Lock()
	defer s.mu.Unlock()
	names := s.requested
	s.requested = make(map[string]bool)
	for _, name := range local {
		names[name] = true
	}
	maps.DeleteFunc(s.sets, func(name string, state *salvageState) bool {
		return !names[name] && !state.running && time.Since(state.notBefore) > purgeInterval
	})
	for name := range names {
		state := s.sets[name]
		if state == nil {
			state = new(salvageState)
			s.sets[name] = state
		}
		set, action := s.examine(name)
		if action == keep || action == share && state.shared || state.running || time.Now().Before(state.notBefore) {
			continue
		}
		state.running = true
		delay := time.Until(s.changed.Add(reunionDelay))
		s.runner.spawn(func() {
			done, err := false, fault.ErrPanic
			defer func() { s.conclude(name, state, action, done, err) }()
			done, err = s.attempt(ctx, name, set, action, delay)
		})
	}
}

// examine returns the named set, and what this node should do with it now.
func (s *salvager) examine(name string) (set chunkSet, _ salvageAction) {
	id, file := parseChunkSetName(name)
	set.file = file
	set.rec, set.info = s.registry.getWithCredentials(id)
	if set.info == nil || !s.topology.mayProcess(set.rec, set.info, s.cluster.Self()) {
		return set, keep
	}
	if j := s.runner.job(id); j != nil && j.file == set.file {
		return set, keep
	}
	return set, salvageActionFor(set.rec, set.info, set.file)
}

// attempt salvages a set, unless this node's record of its recording may be stale.
func (s *salvager) attempt(
	ctx context.Context, name string, set chunkSet, action salvageAction, delay time.Duration,
) (bool, error) {
	if action == settle {
		pause.For(ctx, max(delay, 0))
		stale := s.arbiter.adoptNewer(ctx, set.rec, set.info)
		set, action = s.examine(name)
		if stale || action != settle || ctx.Err() != nil {
			return false, nil
		}
	}
	return s.salvageSet(ctx, set, action)
}

func (s *salvager) conclude(name string, state *salvageState, action salvageAction, done bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	state.running = false
	// Chunks vanish while another node deletes those that it has stored.
	retriable := errors.Is(err, errPostponed) || errors.Is(err, storage.ErrUnavailable) ||
		errors.Is(err, fs.ErrNotExist) || errors.Is(err, errUndeleted)
	switch {
	case action == share: // whatever the bucket lacks at the end becomes a further file
		state.shared = true
	case err != nil && !retriable:
		s.log.Warn("cannot finish recording that was interrupted by a node failure", "egress", name, "err", err)
		state.notBefore = time.Now().Add(failureBackoff.Delay(state.failures))
		state.waits, state.failures = 0, state.failures+1
	case !done:
		state.notBefore = time.Now().Add(waitBackoff.Delay(state.waits))
		state.waits++
	}
}
