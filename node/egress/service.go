package egress

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"maille/node/cluster"
	"maille/node/feature"
	meshpb "maille/proto/mesh"
)

// Service runs the recordings of one node. It is safe for concurrent use.
type Service struct {
	deps    feature.Deps
	cluster *cluster.Cluster
	log     *slog.Logger
	// dir is the directory for recordings that are not uploaded to S3.
	dir string
	tables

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

	mu        sync.Mutex      // guards the fields below
	jobs      map[string]*job // by egress ID
	closed    bool
	salvaging map[string]bool // chunk names that salvage is processing or has given up on
	// suspects holds the nodes that watch still has to check for orphaned recordings.
	suspects map[string]bool
	// finals holds the final records of recordings that ended after a takeover, by egress ID. defendEnd restores them
	// if they are overwritten.
	finals map[string]*meshpb.Recording
}

var (
	_ feature.Feature = (*Service)(nil)
	_ feature.Starter = (*Service)(nil)
	_ feature.Leaver  = (*Service)(nil)
)

// New returns a Service and registers its API methods, cluster methods and event handlers.
func New(d feature.Deps) (*Service, error) {
	s := &Service{
		deps: d, cluster: d.Cluster, log: d.Log, tables: openTables(d.Store), created: time.Now(),
		dir:        cmp.Or(d.Config.Record.Dir, filepath.Join(d.Config.DataDir, "recordings")),
		converting: make(chan struct{}, maxConversions), recheck: make(chan struct{}, 1),
		jobs: make(map[string]*job), salvaging: make(map[string]bool), suspects: make(map[string]bool), finals: make(map[string]*meshpb.Recording),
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
	d.API(s.methods())
	d.Events.Subscribe(s.onEvent)
	d.Problems(s.problems)
	return s, nil
}

// Start starts the background work: taking over the recordings of failed nodes and cleaning up leftover chunks.
func (s *Service) Start() {
	s.wg.Go(func() { s.watch(s.watching) })
	s.wg.Go(func() { s.salvage(s.watching) })
	s.wg.Go(func() { s.purge(s.watching) })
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
		j.end(reasonShutdown)
	}
}

// Close stops all recordings on this node.
func (s *Service) Close() error {
	s.Leave()
	stop := time.AfterFunc(closeTimeout, s.cancel)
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
	s.wg.Go(func() {
		j.run(s.ctx)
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
