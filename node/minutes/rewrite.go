package minutes

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/files"
	"maille/node/transcripts"
	"maille/node/transcripts/transcript"
	filespb "maille/proto/files"
	transcribepb "maille/proto/transcribe"
)

// Rewrite queues minutes that become the files.Edited edition of f. The job is like that of the first minutes,
// under the edition's group, and so does not depend on that job's lifetime.
func (s *Service) Rewrite(ctx context.Context, f *filespb.File) error {
	if !s.transcripts.Enabled() {
		return transcripts.ErrDisabled
	}
	if err := s.Check(f.Regions); err != nil {
		return err
	}
	source := files.Draft{
		Room: f.Room, Group: files.Original.Of(f.Group), Kind: filespb.Kind_TRANSCRIPT, Extension: "json",
	}
	if s.parts.Files.Listed(source) == nil {
		return status.Error(codes.FailedPrecondition, "the transcript was deleted")
	}
	h := &transcribepb.Header{
		Id: files.Edited.Of(f.Group), Room: f.Room, Regions: f.Regions, Minutes: true,
		StartedMs: time.Unix(0, f.StartedNs).UnixMilli(),
	}
	return s.queueMinutes(ctx, h.Id, func(job *transcribepb.Job) error {
		job.Header = h
		return nil
	})
}

// queueMinutes leaves minutes to any node in the room's regions, unless they are being written or check fails.
func (s *Service) queueMinutes(ctx context.Context, id string, check func(*transcribepb.Job) error) error {
	queued := false
	job, err := s.transcripts.Jobs.Change(ctx, id, func(job *transcribepb.Job) error {
		queued = false
		if err := check(job); err != nil || job.State == transcribepb.Job_SUMMARISING {
			return err
		}
		job.State, job.Node, queued = transcribepb.Job_SUMMARISING, "", true
		job.VersionNs = s.parts.Files.NextVersion(job.Header.Room, id, job.VersionNs)
		return nil
	})
	if err == nil && queued { // its version is below that of the finished file, which it therefore cannot hide
		s.transcripts.MarkMinutes(job.Header, job.VersionNs, filespb.State_PENDING)
	}
	return err
}

// readCorrected returns a transcript with its host's corrections, if there are any.
func (s *Service) readCorrected(h *transcribepb.Header) (*transcript.Document, error) {
	read := func(e files.Edition) (*transcript.Document, error) {
		return s.transcripts.Read(&transcribepb.Header{Id: e.Of(h.Id), Room: h.Room})
	}
	if doc, err := read(files.Edited); status.Code(err) != codes.NotFound {
		return doc, err
	}
	return read(files.Original)
}
