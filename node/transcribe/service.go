package transcribe

import (
	"context"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/agent"
	"maille/node/api"
	"maille/node/blob"
	"maille/node/config"
	"maille/node/document"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/limits/destination"
	"maille/node/room"
	"maille/node/signal"
	"maille/node/store"
	"maille/node/util/pause"
	"maille/node/work"
	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
	"maille/relay/fault"
)

// maintainInterval is how soon a node retries an unreadable journal, and releases a claim that it cannot use.
const maintainInterval = 10 * time.Second

// Parts holds the other parts of the node that the feature uses.
type Parts struct {
	Agents *agent.Service
	Blobs  *blob.Service
	Files  *files.Service
	// Rooms returns the rooms that are open on this node.
	Rooms      func() []*room.Room
	Recordings func(*livekit.ListEgressRequest) *livekit.ListEgressResponse
	// Describe returns the title and the local time of a room's documents.
	Describe func(room string, started time.Time) document.Meeting
	// Votes returns the polls and votes that were open in a room at any time of a period.
	Votes func(room string, from, to time.Time) []document.Vote
}

// Service transcribes the participants of one node. It is safe for concurrent use, and returns gRPC status errors.
type Service struct {
	deps         feature.Deps
	parts        Parts
	cfg          config.Transcribe // see withEngine and withModel
	abilities    Abilities
	self, region string
	dir          string // of the journals
	metrics      *Metrics
	unit         *fault.Unit // runs work that has nothing to clean up after a panic
	dial         destination.Dial

	// These fields are nil if no speech server is configured.
	agent       *agent.Builtin
	recognizers map[string]*recognizer // by URL
	jobs        *work.Committed[*transcribepb.Job]
	space       *blob.Space
	health      *store.Table[*transcribepb.Health]
	progress    *store.Table[*transcribepb.Progress]
	viewed      *store.Table[*timestamppb.Timestamp]

	// Leave ends the sessions by canceling listening. Their last utterances and the journals continue until ctx is done.
	ctx, listening        context.Context
	cancel, stopListening context.CancelFunc
	workers, listeners    sync.WaitGroup

	mu          sync.Mutex // guards the fields below
	sessions    map[*room.Room]*session
	journals    map[string]*journal // by transcript ID
	summarising map[string]bool     // by transcript ID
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
		dir: filepath.Join(d.Config.DataDir, "transcripts"), metrics: NewMetrics(), unit: d.Faults.Unit(fault.AgentJob, nil),
		sessions: make(map[*room.Room]*session), journals: make(map[string]*journal), summarising: make(map[string]bool),
	}
	s.cfg.Minutes = withModel(d.Config)
	s.dial = destination.InUnit(s.unit, d.Net.DialContext)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.listening, s.stopListening = context.WithCancel(s.ctx)
	start := signal.AllowOrigin(http.HandlerFunc(s.serveStart))
	d.HTTP.Handle("POST /subtitles", start)
	d.HTTP.Handle("OPTIONS /subtitles", start)
	d.API(map[string]api.Method{"Transcript/RetryMinutes": api.NewMethod(api.RoomAdmin, s.serveRetryMinutes)})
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
	s.jobs, s.space = openJobs(d), s.openSpace()
	s.health = store.NewTable[*transcribepb.Health](d.Store, healthKind, nil)
	s.progress = store.NewTable[*transcribepb.Progress](d.Store, progressKind, nil)
	s.viewed = store.NewTable[*timestamppb.Timestamp](d.Store, viewedKind, nil)
	askMethod.Serve(d.Cluster, s.answerAsk)
	p.Files.OnRetry(s.retryMinutes)
	d.Metrics(s.metrics)
	d.Problems(s.problems)
	return s, nil
}

// Start resumes the transcripts on this node's disk and starts following the dispatches.
func (s *Service) Start() {
	if !s.cfg.Enabled() {
		return
	}
	s.deps.Faults.Loop(s.ctx, &s.workers, "unfinished transcripts", s.maintain)
	for _, r := range s.recognizers {
		s.deps.Faults.Loop(s.ctx, &s.workers, "speech requests", r.run)
	}
	s.deps.Faults.Loop(s.listening, &s.listeners, "subtitles", func() {
		for pause.For(s.listening, reconcileInterval) {
			s.reconcile()
		}
	})
	s.deps.Faults.Loop(s.listening, &s.listeners, "minutes", func() {
		waiting := make(map[string]time.Time)
		for pause.For(s.listening, jobInterval) {
			s.startMinutes(waiting)
		}
	})
}

func (s *Service) maintain() {
	for resumed := false; ; {
		if !resumed {
			err := s.resume()
			if resumed = err == nil; !resumed {
				s.deps.Log.Warn("failed to read unfinished transcripts", "err", err)
			}
		}
		if !pause.For(s.ctx, maintainInterval) {
			return
		}
		s.releaseOrphans()
	}
}

// Drain waits until the node's backlog is transcribed and copied to other nodes. Sessions move with their participants.
func (s *Service) Drain(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for s.storing() && pause.For(ctx, reconcileInterval) {
	}
	s.Flush(ctx)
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

// Close implements feature.Feature. Unfinished transcripts stay on disk.
func (s *Service) Close() error {
	s.Leave()
	s.listeners.Wait()
	s.Drain(s.ctx, closeTimeout)
	s.mu.Lock() // no journal opens after this
	s.cancel()
	s.mu.Unlock()
	s.workers.Wait()
	for _, r := range s.recognizers {
		r.client.Close()
	}
	return nil
}

// now is for the times that one node stores and another compares, except those of utterances (clock.go).
func (s *Service) now() time.Time { return s.deps.Cluster.AgreedNow() }

// wakeUp wakes the receiver of a channel with capacity 1.
func wakeUp(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
