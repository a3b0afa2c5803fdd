// Package minutes writes the minutes of stored transcripts, with the installed model or the operator's chat server.
//
// The job of a transcript (package transcripts) also says whether it needs minutes.
//
//  1. queue.go: Service.startMinutes finds those jobs, on a node that can write them. rewrite.go queues them again.
//  2. summarise.go: Service.summarise takes a job, has package drafting ask the model (chat.go), adds the votes
//     (votes.go) and stores the files. Other nodes see its progress (progress.go).
//
// Requests to a chat server change nothing there, and can be repeated. Files and webhooks are like a transcript's.
//
// Nodes with the model also write the minutes of nodes without it. A job fails, and can be retried, if no node has
// written any minutes for 10 minutes.
package minutes

import (
	"context"
	"fmt"
	"sync"
	"time"

	"maille/node/api"
	"maille/node/config"
	"maille/node/document"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/limits/destination"
	"maille/node/store"
	"maille/node/transcripts"
	"maille/node/util/pause"
	adminpb "maille/proto/admin"
	transcribepb "maille/proto/transcribe"
	"maille/relay/fault"
)

// failureReportTime is how long failed minutes count as a problem. Their host may never retry them.
const failureReportTime = time.Hour

// Parts holds the other parts of the node that the feature uses.
type Parts struct {
	Files       *files.Service
	Transcripts *transcripts.Service
	// Describe returns the title and the local time of a room's documents.
	Describe func(room string, started time.Time) document.Meeting
	// Votes returns the polls and votes that were open in a room at any time of a period.
	Votes func(room string, from, to time.Time) []document.Vote
}

// Service writes minutes on one node. It is safe for concurrent use, and returns gRPC status errors.
type Service struct {
	deps         feature.Deps
	parts        Parts
	transcripts  *transcripts.Service
	cfg          config.Minutes // see withModel
	self, region string
	unit         *fault.Unit // runs work that has nothing to clean up after a panic
	dial         destination.Dial
	progress     *store.Table[*transcribepb.Progress] // nil unless transcripts are enabled

	// Leave cancels listening, after which no minutes start. Those in progress continue until ctx is done.
	ctx, listening        context.Context
	cancel, stopListening context.CancelFunc
	workers               sync.WaitGroup

	mu          sync.Mutex      // guards summarising
	summarising map[string]bool // by transcript ID
}

var _ interface {
	feature.Feature
	feature.Starter
	feature.Leaver
} = (*Service)(nil)

// New returns a Service, which only refuses requests unless transcripts are enabled.
func New(d feature.Deps, p Parts) *Service {
	s := &Service{
		deps: d, parts: p, transcripts: p.Transcripts, cfg: withModel(d.Config), self: d.Cluster.Self(), region: d.Config.Region,
		unit: d.Faults.Unit(fault.AgentJob, nil), summarising: make(map[string]bool),
	}
	s.dial = destination.InUnit(s.unit, d.Net.DialContext)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.listening, s.stopListening = context.WithCancel(s.ctx)
	d.API(map[string]api.Method{"Transcript/RetryMinutes": api.NewMethod(api.RoomAdmin, s.serveRetryMinutes)})
	if s.transcripts.Enabled() {
		s.progress = store.NewTable[*transcribepb.Progress](d.Store, progressKind, nil)
		p.Files.OnRetry(s.retryMinutes)
		d.Problems(s.problems)
	}
	return s
}

// Enabled reports whether the node has started with a chat server or the minutes model. s may be nil.
func (s *Service) Enabled() bool { return s != nil && s.cfg.Enabled() }

// Start implements feature.Starter.
func (s *Service) Start() {
	if !s.transcripts.Enabled() {
		return
	}
	s.deps.Faults.Loop(s.listening, &s.workers, "minutes", func() {
		waiting := make(map[string]time.Time)
		for pause.For(s.listening, queueInterval) {
			s.startMinutes(waiting)
		}
	})
}

// Leave implements feature.Leaver.
func (s *Service) Leave() { s.stopListening() }

// Close leaves unfinished minutes to another node, or to the next process.
func (s *Service) Close() error {
	s.cancel()
	s.workers.Wait()
	return nil
}

// problems reports one example, however many minutes have failed.
func (s *Service) problems() []*adminpb.Problem {
	jobs := s.transcripts.Jobs
	for _, row := range jobs.Table.Find(transcribepb.Job_MINUTES_FAILED.String()) {
		if row.Value.Node == s.self && jobs.Age(row.Value) < failureReportTime {
			return []*adminpb.Problem{{
				Node: s.self, Kind: "minutes_failed", Text: fmt.Sprintf("the minutes of transcript %s failed on %s", row.ID, s.self),
				Next: "check the minutes model or the chat server with maille doctor, then retry them",
			}}
		}
	}
	return nil
}
