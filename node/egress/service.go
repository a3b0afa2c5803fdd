package egress

import (
	"context"
	"log/slog"
	"time"

	"maille/node/blob"
	"maille/node/cluster"
	"maille/node/egress/compose"
	"maille/node/egress/storage"
	"maille/node/feature"
	"maille/node/util/ffmpeg"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// env holds what all parts of a Service share.
type env struct {
	deps    feature.Deps
	cluster *cluster.Cluster
	log     *slog.Logger
	// unit runs short-lived work that belongs to no job, and has nothing to clean up after a panic.
	unit *fault.Unit

	undeleted undeleted
	counters  counters

	ctx    context.Context // canceled when Close abandons unfinished work
	cancel context.CancelFunc
	// watching is canceled as soon as shutdown starts.
	watching context.Context
	unwatch  context.CancelFunc
}

// Service runs the recordings of one node. It is safe for concurrent use.
type Service struct {
	*env

	// Each part depends only on parts above it.
	topology    *topology
	registry    *registry
	workspace   *workspace
	runner      *runner
	quotas      *quotas
	arbiter     *arbiter
	lister      *lister
	dispatcher  *dispatcher
	admission   *admission
	controller  *controller
	autoStarter *autoStarter
	successor   *successor
	watcher     *watcher
	salvager    *salvager
	purger      *purger
}

var (
	_ feature.Feature = (*Service)(nil)
	_ feature.Starter = (*Service)(nil)
	_ feature.Leaver  = (*Service)(nil)
)

// New returns a Service and registers its API methods, cluster methods and event handlers.
func New(d feature.Deps, blobs *blob.Service, archive Archive) (*Service, error) {
	e := &env{deps: d, cluster: d.Cluster, log: d.Log, unit: d.Faults.Unit(fault.Recording, nil)}
	w, err := newWorkspace(e)
	if err != nil {
		return nil, err
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	e.watching, e.unwatch = context.WithCancel(e.ctx)
	s := assemble(e, w)
	w.archive, w.chunks = archive, s.openChunks(blobs)
	s.registry.commands.Watch(s.runner.onCommand)
	s.registry.recordings.Watch(s.onRecordingChanged)
	for _, label := range []string{activeLabel, finalLabel, finisherLabel(d.Cluster.Self())} {
		for _, row := range s.registry.recordings.Find(label) {
			s.onRecordingChanged(row.ID)
		}
	}
	d.Cluster.OnChange(s.watcher.Suspect)
	d.Cluster.OnChange(s.salvager.onNodeChange)
	beginMethod.Serve(d.Cluster, s.admission.begin)
	getMethod.Serve(d.Cluster, s.arbiter.answerGet)
	stopMethod.Serve(d.Cluster, s.runner.answerStop)
	d.API(s.methods())
	d.Events.Subscribe(func(e *livekit.WebhookEvent) { _ = s.unit.Do(func() { s.autoStarter.onEvent(e) }) })
	d.Problems(s.lister.problems)
	d.Problems(s.undeleted.problems)
	d.Metrics(NewMetrics(s.Stats), storage.NewMetrics(w.dir))
	return s, nil
}

// assemble creates the parts of a Service.
func assemble(e *env, w *workspace) *Service {
	s := &Service{env: e, workspace: w}
	s.topology = &topology{env: e}
	s.registry = &registry{env: e, topology: s.topology, tables: openTables(e.deps.Store, e.deps.Config), created: time.Now()}
	s.runner = &runner{
		env: e, registry: s.registry, topology: s.topology, workspace: s.workspace,
		onExit: s.onRecordingChanged, jobs: make(map[string]*job),
	}
	s.quotas = &quotas{env: e, registry: s.registry}
	s.arbiter = &arbiter{
		env: e, topology: s.topology, registry: s.registry,
		finals: make(map[string]*meshpb.Recording), watched: make(map[string]watchedEnd),
	}
	s.lister = &lister{env: e, topology: s.topology, registry: s.registry}
	s.dispatcher = &dispatcher{env: e, topology: s.topology, registry: s.registry, runner: s.runner, quotas: s.quotas}
	s.admission = &admission{env: e, topology: s.topology, registry: s.registry, workspace: s.workspace, runner: s.runner, quotas: s.quotas}
	s.controller = &controller{env: e, topology: s.topology, registry: s.registry, quotas: s.quotas}
	s.autoStarter = &autoStarter{
		env: e, topology: s.topology, registry: s.registry, runner: s.runner, quotas: s.quotas, dispatcher: s.dispatcher,
		starting: make(map[string]bool),
	}
	s.successor = &successor{
		env: e, topology: s.topology, registry: s.registry, workspace: s.workspace, runner: s.runner, arbiter: s.arbiter,
	}
	s.watcher = s.successor.newWatcher()
	s.salvager = &salvager{
		env: e, topology: s.topology, registry: s.registry, workspace: s.workspace, runner: s.runner,
		arbiter: s.arbiter, changed: time.Now(),
		sets: make(map[string]*salvageState), requested: make(map[string]bool),
	}
	s.purger = &purger{
		env: e, topology: s.topology, registry: s.registry, workspace: s.workspace, runner: s.runner,
		arbiter: s.arbiter, salvager: s.salvager,
	}
	return s
}

// Start starts the background work, such as taking over the recordings of failed nodes and cleaning up leftover chunks.
func (s *Service) Start() {
	if !s.workspace.skipComposition { // from a cold disk, ffmpeg can take longer to answer than a backend waits
		s.runner.spawn(func() { _ = ffmpeg.Require(s.watching, compose.Components()) })
	}
	s.deps.Faults.Loop(s.watching, &s.runner.wg, "automatic recordings", func() { s.autoStarter.run(s.watching) })
	s.deps.Faults.Loop(s.watching, &s.runner.wg, "recording takeover", func() { s.watcher.Run(s.watching) })
	s.deps.Faults.Loop(s.watching, &s.runner.wg, "recording salvage", func() { s.salvager.run(s.watching) })
	s.deps.Faults.Loop(s.watching, &s.runner.wg, "recording purge", func() { s.purger.run(s.watching) })
}

// closeTimeout is how long Close waits for files to be written.
const closeTimeout = 20 * time.Second

// Leave starts handing this node's recordings over to other nodes. It must be called while the rooms are still open.
func (s *Service) Leave() { s.runner.shutDown() }

// Close stops all recordings on this node.
func (s *Service) Close() error {
	s.Leave()
	stop := s.unit.AfterFunc(closeTimeout, s.cancel)
	s.runner.wg.Wait()
	stop.Stop()
	s.cancel()
	return nil
}

// onRecordingChanged is called whenever any node writes a recording's record.
func (s *Service) onRecordingChanged(id string) {
	rec, _ := s.registry.recordings.Get(id)
	info := infoOf(rec)
	if info == nil {
		return
	}
	s.arbiter.reconcile(rec, info)
	s.arbiter.defendEnd(rec, info)
	if j := s.runner.job(id); j != nil {
		signal(j.recordChanged)
	} else if !ended(info) {
		s.watcher.Suspect(rec.Node)
	}
}

// ResumeAfterRestart selects the file recordings that wait for this node to return if it shuts down without a successor.
// The others end, so that their backends get a result. Call ResumeAfterRestart before Start.
func (s *Service) ResumeAfterRestart(selects func(*livekit.EgressInfo) bool) {
	s.workspace.resumes = selects
}

// ContinueWhileEmpty selects the recordings that do not end while their room is empty. It is asked at every tick of
// such a recording, and must not block. Call ContinueWhileEmpty before Start.
func (s *Service) ContinueWhileEmpty(selects func(*livekit.EgressInfo) bool) {
	s.workspace.continues = selects
}

// SkipComposition implements node.Options.SkipComposition. It must be called before Start.
func (s *Service) SkipComposition() { s.workspace.skipComposition = true }

// signal wakes the receiver of a channel with capacity 1.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
