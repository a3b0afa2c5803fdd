package transcribe

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/files"
	"maille/node/transcribe/minutes"
	"maille/node/transcribe/transcript"
	"maille/node/transcribe/voiceprint"
	filespb "maille/proto/files"
	transcribepb "maille/proto/transcribe"
)

const (
	// gatherTimeout is how long the files wait for a node that is alive but does not answer. It adds its part later.
	gatherTimeout = 30 * time.Second
	// maxFinishDelay limits the interval between attempts, which grows with the time since the end.
	maxFinishDelay = 30 * time.Second
	// confirmationDelay lets a node that has regained the quorum learn which rooms have ended in its absence.
	confirmationDelay = time.Minute
)

// expired reports whether the transcript's job may have expired. The journal could then replace complete files.
func (r *replica) expired(now time.Time) bool {
	limit := now.Add(-jobKind.Life).UnixMilli()
	recent := func(u *transcribepb.Utterance) bool { return u.EndMs > limit }
	return max(r.journal.Header().UpdatedMs, r.running.confirmedMs) < limit && !slices.ContainsFunc(r.journal.Utterances(), recent)
}

// runningTime tracks until when a transcript is known to have run, which can be days after its last utterance.
type runningTime struct {
	since       time.Time // zero unless the last observation was positive
	confirmedMs int64
}

func (t *runningTime) observe(running bool, now time.Time) {
	switch {
	case !running:
		t.since = time.Time{}
	case t.since.IsZero():
		t.since = now
	case now.Sub(t.since) >= confirmationDelay:
		t.confirmedMs = now.UnixMilli()
	}
}

// tryFinish calls finish if an attempt is due.
func (r *replica) tryFinish() (obsolete bool) {
	if r.endedAt.IsZero() {
		r.endedAt = time.Now()
	}
	if time.Now().Before(r.finishAt) {
		return false
	}
	obsolete, r.finishErr = r.finish()
	if errors.Is(r.finishErr, errClaimed) || errors.Is(r.finishErr, errStillWriting) {
		r.finishErr = nil
	}
	if status.Code(r.finishErr) == codes.Unavailable {
		r.finishErr = errors.Join(r.finishErr, r.writeAside())
	}
	r.finishAt = time.Now().Add(min(time.Since(r.endedAt)/4, maxFinishDelay))
	return obsolete
}

// finish works towards files that contain this node's journal, and reports whether the journal is obsolete.
//
// Every node with a journal does this. The one whose claim Raft accepts writes the files. On their next attempt, the
// others find their utterances in those files, or add them as another revision.
func (r *replica) finish() (obsolete bool, err error) {
	s := r.service
	job, _ := s.jobs.Get(r.id)
	r.journal.Add(&transcribepb.Batch{Header: job.GetHeader()})
	if job.GetState() != transcribepb.Job_WRITING {
		stored, err := s.readTranscript(job.Header)
		switch {
		case s.deleted(job.Header, filespb.Kind_TRANSCRIPT):
			return true, nil
		case status.Code(err) == codes.NotFound: // removed from the storage, or not indexed on this node yet
			return s.claimAge(job) > indexTimeout && s.deps.Raft.Quorum(), nil
		case err != nil:
			return false, err
		case stored.Contains(r.journal.Utterances()):
			// If the job has changed, the file may be that of a claim which never completes.
			current, _ := s.jobs.Get(r.id)
			return current.GetState() != transcribepb.Job_WRITING && current.GetRevision() == job.Revision, nil
		}
	}
	return false, r.writeRevision(job)
}

// writeRevision gathers the other journals, claims the job and writes the files. job is nil before the first claim.
func (r *replica) writeRevision(job *transcribepb.Job) error {
	s := r.service
	if job != nil && !s.claimable(job) {
		return errClaimed
	}
	err := r.gather()
	worthWaiting := errors.Is(err, errStillWriting) || time.Since(r.endedAt) < gatherTimeout
	if err != nil && worthWaiting {
		return err
	}
	claim, err := r.claim(job.GetRevision())
	if err != nil {
		return err
	}
	// A node that has just started only knows the current rooms now that it has committed something.
	stillRunning, regionAllowed := r.active(), within(r.journal.Header().Regions, s.region)
	if stillRunning || !regionAllowed {
		release := func(job *transcribepb.Job) { job.Node = "" }
		return s.advance(claim, release)
	}
	return r.write(claim)
}

// claim fails if the files have changed since the given revision.
func (r *replica) claim(revision uint32) (*transcribepb.Job, error) {
	s, reference := r.service, r.reference()
	return s.updateJob(s.ctx, r.id, func(job *transcribepb.Job) error {
		rewritten, summarising := job.Revision != revision, job.State == transcribepb.Job_SUMMARISING
		if rewritten || summarising || !s.claimable(job) {
			return errClaimed
		}
		s.take(job)
		job.Header, job.State = r.journal.Header(), transcribepb.Job_WRITING
		job.VersionNs = s.parts.Files.NextVersion(job.Header.Room, r.id, job.VersionNs)
		if job.Clock == nil {
			job.Clock = reference
		}
		return nil
	})
}

// write stores the journal, merged with any earlier revision of the files.
func (r *replica) write(claim *transcribepb.Job) error {
	s, h := r.service, proto.CloneOf(claim.Header)
	stored, err := s.readTranscript(h)
	switch {
	case s.deleted(h, filespb.Kind_TRANSCRIPT), claim.Revision > 0 && status.Code(err) == codes.NotFound:
		return s.advance(claim, func(job *transcribepb.Job) { job.State = transcribepb.Job_DONE })
	case claim.Revision > 0 && err != nil: // before the first revision, no node has removed its journal
		return err
	}
	doc := r.compose(h, claim.Clock, stored)
	results, err := s.writeTranscript(fenceOf(claim), h, doc)
	if err != nil {
		return err
	}
	if stored != nil {
		if err := s.catchUpEdited(h, doc); err != nil {
			return err
		}
	}
	next := transcribepb.Job_DONE
	if h.Minutes && len(minutes.LinesOf(doc)) > 0 && !s.deleted(h, filespb.Kind_MINUTES) {
		next = transcribepb.Job_SUMMARISING
		s.markMinutes(h, claim.VersionNs, filespb.State_PENDING)
	}
	s.publish(transcriptReady, h, int64(claim.Revision), results...)
	s.deps.Log.Info("transcript written", "transcript", h.Id, "room", h.Room, "segments", len(doc.Segments))
	return s.advance(claim, func(job *transcribepb.Job) {
		job.Header, job.State, job.Revision = h, next, claim.Revision+1
	})
}

// compose merges the journal with stored, which may be nil. It sets the start in h by the given clock.
func (r *replica) compose(
	h *transcribepb.Header, clock *transcribepb.Clock, stored *transcript.Document,
) *transcript.Document {
	recordings, utterances := r.service.recordingsOf(h), r.journal.Utterances()
	utterances, h.StartedMs = transcript.Align(utterances, r.clocks(), clock, h.StartedMs)
	if stored != nil {
		utterances = stored.Merge(utterances) // the stored voices keep their numbers
		if stored.Recording != "" {           // it may no longer be listed
			recordings = []transcript.Recording{{ID: stored.Recording, Start: stored.Started}}
		} else {
			h.StartedMs = min(h.StartedMs, stored.Started.UnixMilli())
		}
	}
	doc := transcript.New(h, voiceprint.Label(utterances), recordings)
	doc.Truncated = r.journal.Full() || stored != nil && stored.Truncated
	doc.Ended = r.service.now().Add(-time.Since(r.endedAt)).Truncate(time.Millisecond).UTC()
	if stored != nil {
		doc.Ended = stored.Ended // a node with a late part has also seen the end late
		doc.Succeed(stored)
	}
	return doc
}

// catchUpEdited adds the late parts of a transcript to its host's corrections, if there are any.
func (s *Service) catchUpEdited(h *transcribepb.Header, original *transcript.Document) error {
	ctx, cancel := context.WithTimeout(s.ctx, storageTimeout)
	defer cancel()
	h = proto.CloneOf(h)
	h.Id = files.Edited.Of(h.Id)
	return s.parts.Files.Revise(ctx, draftOf(h, filespb.Kind_TRANSCRIPT, "json"), func(d files.Draft) error {
		edited, err := s.readTranscript(h)
		if status.Code(err) == codes.NotFound {
			return nil
		}
		if err == nil && edited.CatchUp(original) {
			_, err = s.writeTranscript(fence{version: d.Version, lineage: d.Lineage}, h, edited)
		}
		return err
	})
}
