package minutes

import (
	"context"
	"sync/atomic"
	"time"

	"maille/node/minutes/drafting"
	"maille/node/store"
	"maille/node/util/pause"
	transcribepb "maille/proto/transcribe"
)

// progressKind holds the progress of the minutes that are being written, by job ID. Entries are shared, not committed.
var progressKind = store.Kind{
	Name: "minutes in progress", Prefix: "transcribe/progress/",
	MaxEntries: 10_000, MaxBytes: 2 << 20, Life: time.Minute,
}

// progressInterval limits how often a job's progress is sent to the other nodes. The host's page polls as often.
const progressInterval = 2 * time.Second

var stages = map[transcribepb.Progress_Stage]drafting.Stage{
	transcribepb.Progress_NOTES:          drafting.Notes,
	transcribepb.Progress_RECONCILIATION: drafting.Reconciliation,
	transcribepb.Progress_SUMMARY:        drafting.Summary,
}

// latestProgress passes progress from the goroutine that writes minutes to the one that shares it.
type latestProgress struct {
	atomic.Pointer[drafting.Progress]
}

func (l *latestProgress) set(p drafting.Progress) { l.Store(&p) }

// shareProgress sends each change to all nodes, and keeps the entry from expiring, until ctx is done.
func (s *Service) shareProgress(ctx context.Context, id string, latest *latestProgress) {
	var shared *drafting.Progress
	var sharedAt time.Time
	for pause.For(ctx, progressInterval) {
		p := latest.Load()
		if p == nil || p == shared && time.Since(sharedAt) < progressKind.Life/2 {
			continue
		}
		shared, sharedAt = p, time.Now()
		// If the table is full, the host sees pending minutes without details.
		_ = s.progress.Share(id, encodeProgress(p))
	}
	if shared != nil {
		s.progress.Unshare(id)
	}
}

func encodeProgress(p *drafting.Progress) *transcribepb.Progress {
	m := &transcribepb.Progress{
		Part: uint32(p.Part), Parts: uint32(p.Parts), Words: uint32(p.Words), Waiting: p.Waiting,
	}
	for number, stage := range stages {
		if stage == p.Stage {
			m.Stage = number
		}
	}
	return m
}

// Progress returns how far any node is with the minutes in a group of files, or nil if that is unknown.
func (s *Service) Progress(group string) *drafting.Progress {
	if s == nil || !s.transcripts.Enabled() {
		return nil
	}
	m, found := s.progress.Get(group)
	stage, known := stages[m.GetStage()] // a later release may add stages
	if !found || !known {
		return nil
	}
	return &drafting.Progress{
		Stage: stage, Part: int(m.Part), Parts: int(m.Parts), Words: int(m.Words), Waiting: m.Waiting,
	}
}
