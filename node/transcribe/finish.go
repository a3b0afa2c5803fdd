package transcribe

import (
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/transcribe/transcript"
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
	filesWritten := job.GetState() != transcribepb.Job_WRITING
	if filesWritten {
		stored, err := s.readTranscript(job.Header)
		switch {
		case status.Code(err) == codes.NotFound:
			deleted := time.Since(time.UnixMilli(job.ClaimedMs)) > indexTimeout // otherwise they are not indexed yet
			return deleted, nil
		case err != nil:
			return false, err
		case stored.Contains(r.journal.Utterances()):
			return true, nil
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
	s := r.service
	return s.updateJob(s.ctx, r.id, func(job *transcribepb.Job) error {
		rewritten, summarising := job.Revision != revision, job.State == transcribepb.Job_SUMMARISING
		if rewritten || summarising || !s.claimable(job) {
			return errClaimed
		}
		job.Header, job.State, job.Node, job.ClaimedMs = r.journal.Header(), transcribepb.Job_WRITING, s.self, time.Now().UnixMilli()
		return nil
	})
}

// write merges the journal with any earlier revision of the files, and stores the result.
func (r *replica) write(claim *transcribepb.Job) error {
	s, h := r.service, claim.Header
	recordings, utterances := s.recordingsOf(h), r.journal.Utterances()
	truncated := r.journal.Full()
	if claim.Revision > 0 {
		stored, err := s.readTranscript(h)
		if status.Code(err) == codes.NotFound { // what the host has deleted stays deleted
			return s.advance(claim, func(job *transcribepb.Job) { job.State = transcribepb.Job_DONE })
		} else if err != nil {
			return err
		}
		utterances = stored.Merge(utterances) // the stored voices keep their numbers
		truncated = truncated || stored.Truncated
		if stored.Recording != "" { // it may no longer be listed
			recordings = []transcript.Recording{{ID: stored.Recording, Start: stored.Started}}
		}
	}
	doc := transcript.New(h, labelVoices(utterances), recordings)
	doc.Truncated = truncated
	// The JSON file comes last, because journals are removed once it contains them.
	text := doc.Layout(s.parts.Describe(h.Room, doc.Started)).Markdown()
	results, err := s.writeFiles(h, filespb.Kind_TRANSCRIPT, doc,
		file{"vtt", doc.WebVTT()}, file{"md", text}, file{"json", doc.JSON()})
	if err != nil {
		return err
	}
	next := transcribepb.Job_DONE
	if h.Minutes && len(linesOf(doc)) > 0 {
		next = transcribepb.Job_SUMMARISING
		s.markMinutes(h, filespb.State_PENDING)
	}
	s.publish(transcriptReady, h, int64(claim.Revision), results...)
	s.deps.Log.Info("transcript written", "transcript", h.Id, "room", h.Room, "segments", len(doc.Segments))
	return s.advance(claim, func(job *transcribepb.Job) { job.State, job.Revision = next, claim.Revision+1 })
}
