package transcripts

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/blob"
	"maille/node/document"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/util/pause"
	"maille/node/work"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
	"maille/relay/fault"
)

// maintainInterval is how soon a node retries an unreadable journal, and releases a claim that it cannot use.
const maintainInterval = 10 * time.Second

// ErrDisabled is the error of a node without a speech server.
var ErrDisabled = status.Error(codes.FailedPrecondition,
	"subtitles are not configured; run `maille speech install` on each node, or set transcribe.url")

// Parts holds the other parts of the node that the feature uses.
type Parts struct {
	// Enabled is false on a node without a speech server, which takes no part in transcripts.
	Enabled    bool
	Blobs      *blob.Service
	Files      *files.Service
	Recordings func(*livekit.ListEgressRequest) *livekit.ListEgressResponse
	// Describe returns the title and the local time of a room's documents.
	Describe func(room string, started time.Time) document.Meeting
	// Running returns the current header of a transcript, or nil if it has ended.
	Running func(*transcribepb.Header) *transcribepb.Header
}

// Service holds the journals of one node. It is safe for concurrent use.
type Service struct {
	// Jobs has the ended transcripts, by ID and labelled by state. It is nil unless the Service is Enabled, as is space.
	Jobs  *work.Committed[*transcribepb.Job]
	space *blob.Space

	deps         feature.Deps
	parts        Parts
	self, region string
	dir          string // of the journals
	metrics      *Metrics
	unit         *fault.Unit // runs work that has nothing to clean up after a panic

	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	workers sync.WaitGroup

	mu       sync.Mutex          // guards journals
	journals map[string]*Journal // by ID
}

var _ interface {
	feature.Feature
	feature.Starter
} = (*Service)(nil)

// New returns a Service.
func New(d feature.Deps, p Parts) *Service {
	s := &Service{
		deps: d, parts: p, self: d.Cluster.Self(), region: d.Config.Region, dir: filepath.Join(d.Config.DataDir, "transcripts"),
		metrics: NewMetrics(), unit: d.Faults.Unit(fault.AgentJob, nil), journals: make(map[string]*Journal),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	if p.Enabled {
		s.Jobs, s.space = openJobs(d), s.openSpace()
		askMethod.Serve(d.Cluster, s.answerAsk)
		d.Metrics(s.metrics)
		d.Problems(s.problems)
	}
	return s
}

// Enabled returns Parts.Enabled.
func (s *Service) Enabled() bool { return s.parts.Enabled }

// Start resumes the transcripts on this node's disk.
func (s *Service) Start() {
	if s.Enabled() {
		s.deps.Faults.Loop(s.ctx, &s.workers, "unfinished transcripts", s.maintain)
	}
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

// Close implements feature.Feature. Unfinished transcripts stay on disk.
func (s *Service) Close() error {
	s.mu.Lock() // no journal opens after this
	s.cancel()
	s.mu.Unlock()
	s.workers.Wait()
	return nil
}

// problems reports one example, however many transcripts are waiting.
func (s *Service) problems() []*adminpb.Problem {
	for _, j := range s.allJournals() {
		if err := j.problem.Load(); err != nil {
			text := fmt.Sprintf("transcript %s is waiting on %s: %v", j.id, s.self, *err)
			return []*adminpb.Problem{{Node: s.self, Kind: "transcript_waiting", Text: text}}
		}
	}
	return nil
}

// now is for the times that one node stores and another compares, except those of utterances (clock.go).
func (s *Service) now() time.Time { return s.deps.Cluster.AgreedNow() }
