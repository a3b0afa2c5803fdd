package minutes

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/files"
	"maille/node/minutes/drafting"
	"maille/node/models/endpoint"
	"maille/node/transcripts"
	"maille/node/transcripts/transcript"
	"maille/node/util/pause"
	"maille/node/work"
	filespb "maille/proto/files"
	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
)

const (
	// minutesTimeout ends the work of a server that keeps answering, but too slowly to be of use. It allows for a
	// day-long meeting at 20 minutes for each of 70 parts. Package drafting limits the wait for each request.
	minutesTimeout = 24 * time.Hour
	// superviseInterval is how soon a node stops a request whose answer is no longer needed.
	superviseInterval = time.Minute
	// copyTimeout is how long finished minutes wait for their second copy, which normally takes under a second.
	copyTimeout  = time.Minute
	copyInterval = 100 * time.Millisecond
)

var (
	errObsolete = errors.New("the pending minutes were deleted, or a later version is stored")
	errTooSlow  = errors.New("the minutes were not finished within a day; use a faster model or server")
)

// summarise leaves the job for a later pass, or another node, if it is interrupted or has no quorum.
func (s *Service) summarise(id string) {
	if job, _ := s.transcripts.Jobs.Table.Get(id); s.transcripts.Rebuilding(job) {
		if job.Node == s.self {
			_ = s.transcripts.Jobs.Release(s.ctx, id, job)
		}
		return
	}
	// The term stays close to the time at which the minutes were queued, so they never replace what a host has edited since.
	claim, err := s.transcripts.Jobs.Take(s.ctx, id, func(job *transcribepb.Job) (term int64, err error) {
		if job.State != transcribepb.Job_SUMMARISING {
			return 0, work.ErrClaimed
		}
		if job.VersionNs == 0 { // v1.3.0 has stored it
			term = s.parts.Files.NextVersion(job.Header.Room, id, 0)
		}
		return term, nil
	})
	if err != nil {
		return
	}
	h := claim.Header
	var results []*livekit.FileInfo
	if panicked := s.unit.Do(func() { results, err = s.writeMinutes(claim) }); panicked != nil {
		err = panicked
	}
	if err == nil {
		s.transcripts.Publish(transcripts.MinutesReady, h, int64(claim.Revision), results...)
	}
	if err == nil || errors.Is(err, errObsolete) {
		_ = s.transcripts.Jobs.Update(s.ctx, id, claim, func(job *transcribepb.Job) { job.State = transcribepb.Job_DONE })
		return
	}
	if s.ctx.Err() != nil {
		return
	}
	// The state changes first, so that whoever learns of the failure can retry.
	if s.transcripts.Jobs.Update(s.ctx, id, claim, func(job *transcribepb.Job) { job.State = transcribepb.Job_MINUTES_FAILED }) != nil {
		return
	}
	s.deps.Log.Warn("failed to write minutes; the transcript is stored", "transcript", id, "room", h.Room, "err", err)
	s.transcripts.MarkMinutes(h, claim.VersionNs, filespb.State_FAILED)
	s.transcripts.Publish(transcripts.MinutesFailed, h, claim.ClaimedMs)
}

func (s *Service) writeMinutes(claim *transcribepb.Job) ([]*livekit.FileInfo, error) {
	h := claim.Header
	if err := s.Check(h.Regions); err != nil {
		return nil, err
	}
	progress := new(latestProgress)
	pending := transcripts.DraftOf(h, filespb.Kind_MINUTES, "md")
	pending.Version = claim.VersionNs
	deleted := func() bool { return s.parts.Files.Deleted(pending) }
	if deleted() {
		return nil, errObsolete
	}

	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, cancel := context.WithTimeoutCause(s.ctx, minutesTimeout, errTooSlow)
	defer cancel()
	s.unit.Go(&helpers, func() { s.shareProgress(ctx, h.Id, progress) })
	s.unit.Go(&helpers, func() {
		s.supervise(ctx, claim, deleted)
		cancel()
	})

	doc, formats, err := s.draftMinutes(ctx, h, progress.set)
	var results []*livekit.FileInfo
	refused := false
	if err == nil {
		err = endpoint.Retry(ctx, func() (err error) {
			if !deleted() {
				results, err = s.transcripts.WriteFiles(transcripts.FenceOf(claim), h, filespb.Kind_MINUTES, doc, formats...)
			}
			refused = errors.Is(err, files.ErrSuperseded) || errors.Is(err, files.ErrDeleted)
			if refused {
				return nil
			}
			return err
		})
	}
	if refused || results == nil && deleted() {
		return nil, errObsolete
	}
	if err == nil {
		s.awaitCopies(ctx, h)
	}
	return results, err
}

// awaitCopies keeps the job open, so that another node writes the minutes again if their only copy is lost.
func (s *Service) awaitCopies(ctx context.Context, h *transcribepb.Header) {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	for !s.transcripts.Safe(h, filespb.Kind_MINUTES) && pause.For(ctx, copyInterval) {
	}
}

// supervise keeps this node's claim to minutes. It returns when ctx is done, or when they are no longer needed.
func (s *Service) supervise(ctx context.Context, claim *transcribepb.Job, deleted func() bool) {
	for pause.For(ctx, superviseInterval) {
		err := s.transcripts.Jobs.Renew(ctx, claim.Header.Id, claim) // without a quorum, the next pass retries
		if errors.Is(err, work.ErrClaimed) || deleted() {
			return
		}
	}
}

func (s *Service) draftMinutes(
	ctx context.Context, h *transcribepb.Header, progress func(drafting.Progress),
) (*transcript.Document, []transcripts.File, error) {
	var doc *transcript.Document
	err := endpoint.Retry(ctx, func() (err error) {
		doc, err = s.readCorrected(h)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	m, err := s.askModel(ctx, h, doc, progress)
	if err != nil {
		return nil, nil, err
	}
	m.Participants, m.Votes = doc.Speakers(), s.votesOf(ctx, h, doc)
	text := m.Layout(s.parts.Describe(h.Room, doc.Started)).Markdown()
	return doc, []transcripts.File{{Extension: "json", Data: m.JSON()}, {Extension: "md", Data: text}}, nil
}

func (s *Service) askModel(
	ctx context.Context, h *transcribepb.Header, doc *transcript.Document, progress func(drafting.Progress),
) (drafting.Minutes, error) {
	chat, err := openChat(ctx, s.deps.Config, s.cfg.URLFor(s.region, h.Regions), s.dial, s.deps.Log)
	if err != nil {
		return drafting.Minutes{}, err
	}
	defer chat.Close()
	chat.Progress = progress
	chat.Failed = func(err error) { s.deps.Log.Info("a request for minutes failed", "transcript", h.Id, "err", err) }
	client, err := drafting.New(chat.Options)
	if err != nil {
		return drafting.Minutes{}, err
	}
	defer client.Close()
	m, err := client.Write(ctx, doc.Language, drafting.LinesOf(doc))
	return m, chat.Explain(err)
}

// retryMinutes queues failed minutes again, for any node in the room's regions.
func (s *Service) retryMinutes(ctx context.Context, room, id string) error {
	if !s.transcripts.Enabled() {
		return transcripts.ErrDisabled
	}
	return s.queueMinutes(ctx, id, func(job *transcribepb.Job) error {
		switch {
		case job.Header == nil || job.Header.Room != room:
			return status.Errorf(codes.NotFound, "room %.300q has no recent transcript %.100q", room, id)
		case job.State != transcribepb.Job_MINUTES_FAILED && job.State != transcribepb.Job_SUMMARISING:
			return status.Errorf(codes.FailedPrecondition, "the minutes of transcript %s have not failed", id)
		}
		return nil
	})
}

func (s *Service) serveRetryMinutes(ctx context.Context, q *transcribepb.RetryMinutesRequest) (*transcribepb.RetryMinutesResponse, error) {
	return new(transcribepb.RetryMinutesResponse), s.retryMinutes(ctx, q.Room, q.TranscriptId)
}
