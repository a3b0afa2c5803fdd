package transcripts

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/blob"
	"maille/node/files"
	"maille/node/transcripts/transcript"
	"maille/node/transcripts/voiceprint"
	"maille/node/work"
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
func (j *Journal) expired(now time.Time) bool {
	limit := now.Add(-jobKind.Life).UnixMilli()
	recent := func(u *transcribepb.Utterance) bool { return u.EndMs > limit }
	return max(j.header().UpdatedMs, j.running.confirmedMs) < limit && !slices.ContainsFunc(j.draft.Utterances(), recent)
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
func (j *Journal) tryFinish() (obsolete bool) {
	if j.endedAt.IsZero() {
		j.endedAt = time.Now()
	}
	if time.Now().Before(j.finishAt) {
		return false
	}
	obsolete, j.finishErr = j.finish(j.id)
	if errors.Is(j.finishErr, errLost) && time.Since(j.endedAt) >= asideDelay {
		_, _ = j.finish(j.id + asideSuffix) // errLost is reported. The segments stay, in case the files return.
	}
	if errors.Is(j.finishErr, work.ErrClaimed) || errors.Is(j.finishErr, errStillWriting) {
		j.finishErr = nil
	}
	j.finishAt = time.Now().Add(min(time.Since(j.endedAt)/4, maxFinishDelay))
	return obsolete
}

// finish works towards safe files with the given ID that contain the journal, and reports whether that is obsolete.
//
// Every node with a journal does this. The one whose claim Raft accepts writes the files. On their next attempt, the
// others find their utterances in those files, or add them as another revision.
func (j *Journal) finish(id string) (obsolete bool, err error) {
	s := j.service
	job, exists := s.Jobs.Table.Get(id)
	if exists && s.deleted(job.Header) {
		return true, nil
	}
	if id == j.id {
		j.record(&transcribepb.Batch{Header: job.GetHeader()})
	}
	if job.GetRevision() == 0 && job.GetState() == transcribepb.Job_WRITING {
		return false, j.writeRevision(id, job)
	}
	stored, err := s.Read(job.Header)
	contained := err == nil && job.State != transcribepb.Job_WRITING && stored.Contains(j.draft.Utterances())
	switch {
	case contained && s.Safe(job.Header, filespb.Kind_TRANSCRIPT):
		return s.retire(job)
	case j.lost(job):
		if err != nil && !journaled(job) {
			return false, errLost
		}
	case status.Code(err) == codes.NotFound: // removed by its application, expired, or not indexed on this node yet
		return !journaled(job) && s.Jobs.Age(job) > indexTimeout && s.deps.Raft.Quorum(), nil
	case err != nil || contained:
		return false, err
	}
	return false, j.writeRevision(id, job)
}

// writeRevision gathers the other segments, claims the job and writes the files. job is nil before the first claim.
func (j *Journal) writeRevision(id string, job *transcribepb.Job) error {
	s := j.service
	if job != nil && !s.Jobs.Vacant(job) {
		return work.ErrClaimed
	}
	err := j.gather()
	worthWaiting := errors.Is(err, errStillWriting) || time.Since(j.endedAt) < gatherTimeout
	if err != nil && worthWaiting || !blob.Within(j.header().Regions, s.region) {
		return err
	}
	claim, err := j.claim(id, job.GetRevision(), job != nil && s.Rebuilding(job))
	if err != nil {
		return err
	}
	// A node that has just started only knows the current rooms now that it has taken the job.
	if j.active() || !blob.Within(j.header().Regions, s.region) {
		return s.Jobs.Release(s.ctx, id, claim)
	}
	return j.write(claim)
}

// claim fails if the files have changed since the given revision. Minutes go first, unless they wait for a rebuild.
func (j *Journal) claim(id string, revision uint32, rebuilding bool) (*transcribepb.Job, error) {
	s, reference, h := j.service, j.reference(), proto.CloneOf(j.header())
	h.Id, h.Minutes = id, h.Minutes && id == j.id
	return s.Jobs.Take(s.ctx, id, func(job *transcribepb.Job) (int64, error) {
		if job.Revision != revision || job.State == transcribepb.Job_SUMMARISING && !rebuilding {
			return 0, work.ErrClaimed
		}
		job.Header, job.State, job.Clock = h, transcribepb.Job_WRITING, cmp.Or(job.Clock, reference)
		return s.parts.Files.NextVersion(h.Room, id, job.VersionNs), nil
	})
}

// write stores the journal, merged with any earlier revision of the files.
func (j *Journal) write(claim *transcribepb.Job) error {
	s, h := j.service, proto.CloneOf(claim.Header)
	stored, err := s.Read(h)
	switch {
	case s.deleted(h):
		return s.Jobs.Update(s.ctx, h.Id, claim, func(job *transcribepb.Job) { job.State = transcribepb.Job_DONE })
	case err != nil && claim.Revision > 0 && !(journaled(claim) && j.lost(claim)):
		return err
	}
	doc := j.compose(h, claim, stored)
	results, err := s.writeTranscript(FenceOf(claim), h, doc)
	if err != nil {
		return err
	}
	if stored != nil {
		if err := s.catchUpEdited(h, doc); err != nil {
			return err
		}
	}
	next := transcribepb.Job_DONE
	if h.Minutes && len(doc.Segments) > 0 && !s.parts.Files.Deleted(DraftOf(h, filespb.Kind_MINUTES, "md")) {
		next = transcribepb.Job_SUMMARISING
		s.MarkMinutes(h, claim.VersionNs, filespb.State_PENDING)
	}
	s.Publish(transcriptReady, h, int64(claim.Revision), results...)
	s.deps.Log.Info("transcript written", "transcript", h.Id, "room", h.Room, "segments", len(doc.Segments))
	// What a node of v1.4.0 has written is in no segment. Files that are safe at once need none.
	inSegments := stored == nil || transcript.New(h, j.draft.Utterances(), nil).Contains(stored.Utterances())
	rebuildable := (claim.Revision == 0 || journaled(claim)) && inSegments && !s.Safe(h, filespb.Kind_TRANSCRIPT)
	return s.Jobs.Update(s.ctx, h.Id, claim, func(job *transcribepb.Job) {
		job.Header, job.State, job.Revision = h, next, claim.Revision+1
		if rebuildable {
			job.JournaledRevision = job.Revision
		}
	})
}

// compose merges the journal with stored, which may be nil. It sets the start in h by the claim's clock.
func (j *Journal) compose(h *transcribepb.Header, claim *transcribepb.Job, stored *transcript.Document) *transcript.Document {
	recordings, utterances := j.service.recordingsOf(h), j.draft.Utterances()
	utterances, h.StartedMs = transcript.Align(utterances, j.clocks(), claim.Clock, h.StartedMs)
	if stored != nil {
		utterances = stored.Merge(utterances) // the stored voices keep their numbers
		if stored.Recording != "" {           // it may no longer be listed
			recordings = []transcript.Recording{{ID: stored.Recording, Start: stored.Started}}
		} else {
			h.StartedMs = min(h.StartedMs, stored.Started.UnixMilli())
		}
	}
	doc := transcript.New(h, voiceprint.Label(utterances), recordings)
	doc.Truncated = j.draft.Full() || stored != nil && stored.Truncated
	doc.Ended = j.service.now().Add(-time.Since(j.endedAt)).Truncate(time.Millisecond).UTC()
	doc.Revision = int(claim.Revision) // after a loss, so that later parts still reach a host's corrections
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
	return s.parts.Files.Revise(ctx, DraftOf(h, filespb.Kind_TRANSCRIPT, "json"), func(d files.Draft) error {
		edited, err := s.Read(h)
		if status.Code(err) == codes.NotFound {
			return nil
		}
		if err == nil && edited.CatchUp(original) {
			_, err = s.writeTranscript(Fence{version: d.Version, lineage: d.Lineage}, h, edited)
		}
		return err
	})
}
