package subtitles

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/agent"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/limits/destination"
	"maille/node/room"
	"maille/node/signal"
	"maille/node/store"
	"maille/node/transcripts"
	"maille/node/util/pause"
	transcribepb "maille/proto/transcribe"
	"maille/relay/fault"
)

// Parts holds the other parts of the node that the feature uses.
type Parts struct {
	Agents      *agent.Service
	Files       *files.Service
	Transcripts *transcripts.Service
	Minutes     Minutes
	// Rooms returns the rooms that are open on this node.
	Rooms func() []*room.Room
}

// Minutes says whether a dispatch may ask for minutes. minutes.Service implements it.
type Minutes interface {
	Enabled() bool
	Check(regions []string) error
}

// Service transcribes the participants of one node. It is safe for concurrent use, and returns gRPC status errors.
type Service struct {
	deps         feature.Deps
	parts        Parts
	cfg          config.Transcribe // see withEngine
	abilities    Abilities
	self, region string
	metrics      *Metrics
	unit         *fault.Unit // runs work that has nothing to clean up after a panic
	dial         destination.Dial

	// These fields are nil if no speech server is configured.
	agent       *agent.Builtin
	recognizers map[string]*recognizer // by URL
	health      *store.Table[*transcribepb.Health]
	viewed      *store.Table[*timestamppb.Timestamp]

	// Leave ends the sessions by canceling listening. Their last utterances continue until ctx is done.
	ctx, listening        context.Context
	cancel, stopListening context.CancelFunc
	workers, listeners    sync.WaitGroup

	mu       sync.Mutex // guards sessions
	sessions map[*room.Room]*session
}

var _ interface {
	feature.Feature
	feature.Starter
	feature.Drainer
	feature.Leaver
} = (*Service)(nil)

// New returns a Service, which only refuses requests if no speech server is configured.
func New(d feature.Deps, p Parts) (*Service, error) {
	s := &Service{
		deps: d, parts: p, cfg: withEngine(d.Config), self: d.Cluster.Self(), region: d.Config.Region,
		metrics: NewMetrics(), unit: d.Faults.Unit(fault.AgentJob, nil), sessions: make(map[*room.Room]*session),
	}
	s.dial = destination.InUnit(s.unit, d.Net.DialContext)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.listening, s.stopListening = context.WithCancel(s.ctx)
	start := signal.AllowOrigin(http.HandlerFunc(s.serveStart))
	d.HTTP.Handle("POST /subtitles", start)
	d.HTTP.Handle("OPTIONS /subtitles", start)
	if !s.cfg.Enabled() {
		s.reportMissingEngine()
		return s, nil
	}

	s.recognizers = make(map[string]*recognizer)
	for _, url := range append(slices.Collect(maps.Values(s.cfg.Regions)), s.cfg.URL) {
		if url == "" || s.recognizers[url] != nil {
			continue
		}
		var err error
		if s.recognizers[url], err = s.newRecognizer(url); err != nil {
			return nil, err
		}
	}
	s.agent = p.Agents.Reserve(s.cfg.Agent(), s.check)
	s.health = store.NewTable[*transcribepb.Health](d.Store, healthKind, nil)
	s.viewed = store.NewTable[*timestamppb.Timestamp](d.Store, viewedKind, nil)
	d.Metrics(s.metrics, NewHealthMetrics(s.impaired))
	d.Problems(s.problems)
	return s, nil
}

// Start starts following the dispatches.
func (s *Service) Start() {
	if !s.cfg.Enabled() {
		return
	}
	for _, r := range s.recognizers {
		s.deps.Faults.Loop(s.ctx, &s.workers, "speech requests", r.run)
	}
	s.deps.Faults.Loop(s.listening, &s.listeners, "subtitles", func() {
		for pause.For(s.listening, reconcileInterval) {
			s.reconcile()
		}
	})
}

// Drain waits until the node's backlog is transcribed and copied to other nodes. Sessions move with their participants.
func (s *Service) Drain(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for s.storing() && pause.For(ctx, reconcileInterval) {
	}
	s.parts.Transcripts.Flush(ctx)
}

// Undrain implements feature.Drainer.
func (s *Service) Undrain() {}

// storing reports whether a transcript is waiting for a speech server.
func (s *Service) storing() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.recognizers)), (*recognizer).storing)
}

// Leave ends the utterances in progress.
func (s *Service) Leave() { s.stopListening() }

// closeTimeout is how long a shutdown waits for the text of the last utterances.
const closeTimeout = 3 * time.Second

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.Leave()
	s.listeners.Wait()
	s.Drain(s.ctx, closeTimeout)
	s.cancel()
	s.workers.Wait()
	for _, r := range s.recognizers {
		r.client.Close()
	}
	return nil
}

// now is for the times that one node stores and another compares.
func (s *Service) now() time.Time { return s.deps.Cluster.AgreedNow() }

// wakeUp wakes the receiver of a channel with capacity 1.
func wakeUp(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
