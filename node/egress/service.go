package egress

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"maille/node/cluster"
	"maille/node/destination"
	"maille/node/egress/lifecycle"
	"maille/node/egress/storage"
	"maille/node/feature"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Service runs the recordings of one node. It is safe for concurrent use.
type Service struct {
	deps    feature.Deps
	cluster *cluster.Cluster
	log     *slog.Logger
	// dir is the directory for recordings that are not uploaded to S3.
	dir string
	// defaultBucket is nil unless record.s3 is set.
	defaultBucket *storage.Default
	onStored      StoredFunc // may be nil
	tables
	// unit runs short-lived work that belongs to no job, and has nothing to clean up after a panic.
	unit *fault.Unit

	ctx    context.Context // canceled when Close abandons unfinished work
	cancel context.CancelFunc
	// watching is canceled as soon as shutdown starts.
	watching context.Context
	unwatch  context.CancelFunc
	wg       sync.WaitGroup
	// converting is a semaphore that limits concurrent conversions.
	converting chan struct{}
	recheck    chan struct{} // signals a new entry in suspects; capacity 1
	created    time.Time
	// admitting makes checking the quotas and storing a new recording one step.
	admitting sync.Mutex

	mu        sync.Mutex      // guards the fields below
	jobs      map[string]*job // by egress ID
	closed    bool
	salvaging map[string]bool // chunk names that salvage is processing or has given up on
	// suspects holds the nodes that watch still has to check for orphaned recordings.
	suspects map[string]bool
	// finals holds the final records of recordings that ended after a takeover, by egress ID. defendEnd restores them
	// if they are overwritten.
	finals map[string]*meshpb.Recording
	// triggers counts the automatic recordings that each participant has caused since triggersSince.
	triggers      map[trigger]int
	triggersSince time.Time
}

var (
	_ feature.Feature = (*Service)(nil)
	_ feature.Starter = (*Service)(nil)
	_ feature.Leaver  = (*Service)(nil)
)

// New returns a Service and registers its API methods, cluster methods and event handlers.
func New(d feature.Deps) (*Service, error) {
	s := &Service{
		deps: d, cluster: d.Cluster, log: d.Log, tables: openTables(d.Store, d.Config), created: time.Now(), unit: d.Faults.Unit(fault.Recording, nil),
		dir:        storage.DefaultDir(d.Config),
		converting: make(chan struct{}, maxConversions), recheck: make(chan struct{}, 1),
		jobs: make(map[string]*job), salvaging: make(map[string]bool), suspects: make(map[string]bool), finals: make(map[string]*meshpb.Recording),
	}
	var err error
	if s.defaultBucket, err = storage.NewDefault(d.Config.Record.S3, destination.InUnit(s.unit, d.Net.DialContext), d.Log); err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.watching, s.unwatch = context.WithCancel(s.ctx)
	if err := os.RemoveAll(s.temp()); err != nil { // left behind by a crashed process
		s.log.Warn("failed to remove temporary recording files", "err", err)
	}
	s.commands.Watch(s.onCommand)
	s.recordings.Watch(s.onRecordingChanged)
	for _, label := range []string{activeLabel, finalLabel} {
		for _, row := range s.recordings.Find(label) {
			s.onRecordingChanged(row.ID)
		}
	}
	d.Cluster.OnChange(s.suspect)
	beginMethod.Serve(d.Cluster, s.begin)
	getMethod.Serve(d.Cluster, s.answerGet)
	stopMethod.Serve(d.Cluster, s.answerStop)
	d.API(s.methods())
	d.Events.Subscribe(func(e *livekit.WebhookEvent) { _ = s.unit.Do(func() { s.onEvent(e) }) })
	d.Problems(s.problems)
	return s, nil
}

// Start starts the background work: taking over the recordings of failed nodes and cleaning up leftover chunks.
func (s *Service) Start() {
	s.deps.Faults.Loop(s.watching, &s.wg, "recording takeover", func() { s.watch(s.watching) })
	s.deps.Faults.Loop(s.watching, &s.wg, "recording salvage", func() { s.salvage(s.watching) })
	s.deps.Faults.Loop(s.watching, &s.wg, "recording purge", func() { s.purge(s.watching) })
}

// closeTimeout is how long Close waits for files to be written.
const closeTimeout = 20 * time.Second

// Leave starts handing this node's recordings over to other nodes. It must be called while the rooms are still open.
func (s *Service) Leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.unwatch()
	for _, j := range s.jobs {
		j.end(lifecycle.ReasonShutdown)
	}
}

// Close stops all recordings on this node.
func (s *Service) Close() error {
	s.Leave()
	stop := s.unit.AfterFunc(closeTimeout, s.cancel)
	s.wg.Wait()
	stop.Stop()
	s.cancel()
	return nil
}

var errClosed = errors.New("this node is shutting down")

// add registers a job and runs it in the background until it ends.
func (s *Service) add(j *job) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errClosed
	}
	id := j.info.EgressId
	s.jobs[id] = j
	s.unit.Go(&s.wg, func() {
		if j.unit.Do(func() { j.run(s.ctx) }) != nil {
			j.abandon(s.ctx)
		}
		s.mu.Lock()
		delete(s.jobs, id)
		s.mu.Unlock()
		s.onRecordingChanged(id) // the node that superseded the job may have failed in the meantime
	})
	return nil
}

func (s *Service) job(id string) *job {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.jobs[id]
}

// room returns the state of a room, or nil if the room does not exist.
func (s *Service) room(name string) *meshpb.Room { return s.deps.Raft.State().Room(name) }

// temp returns the directory in which files are assembled. It is specific to this node, because nodes may share dir.
func (s *Service) temp() string { return filepath.Join(s.dir, ".temporary", s.cluster.Self()) }

// signal wakes the receiver of a channel with capacity 1.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
