package sessions

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/quality/sessions/archive"
	"maille/node/quality/sessions/part"
	"maille/node/quality/sessions/verdict"
	pb "maille/proto/sessions"
)

const (
	// Moved is the leave reason of a session that continues on another node.
	Moved = "MIGRATION"

	// queueLimit caps the ended sessions of each archive.Series that wait for the disk. It holds all sessions of a full node.
	queueLimit = 10_000
	// sampleQueueLimit caps one session's samples that wait for the disk. It covers four checkpoints. The oldest is
	// dropped, but still counts for the verdict.
	sampleQueueLimit = 12
	// attemptTimeout is how long a session without media stays off the disk, because its series is not yet known. Clients
	// give up sooner.
	attemptTimeout = time.Minute
)

// Recorder collects this node's part of one session. Its methods never wait for the disk, and do nothing after End or on
// a nil Recorder.
type Recorder struct {
	service *Service
	key     string

	mu      sync.Mutex // guards the fields below
	part    *pb.Session
	samples []*pb.Sample // since the last checkpoint
	dirty   bool         // part has changed since the last checkpoint
	stored  bool         // a checkpoint is on disk, or is being written
	series  archive.Series
}

// Begin starts recording a session, and takes ownership of p. p.Prefix may be a full address. Begin returns nil if the
// history is off.
func (s *Service) Begin(p *pb.Session) *Recorder {
	if s.off || s.ctx.Err() != nil {
		return nil
	}
	now := time.Now().UnixMilli()
	p.Node, p.Region, p.Live = s.deps.Config.Name, s.deps.Config.Region, true
	p.StartMs, p.EndMs = cmp.Or(p.StartMs, now), now
	part.Sanitize(p)
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.recorders[part.Key(p)] != nil {
		p.StartMs++
	}
	r := &Recorder{service: s, key: part.Key(p), part: p, dirty: true}
	s.recorders[r.key] = r
	return r
}

func (r *Recorder) change(fn func()) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.part.Live {
		r.part.EndMs, r.dirty = max(time.Now().UnixMilli(), r.part.StartMs), true
		fn()
	}
}

// Update lets fn change the session, except for its sid and start time.
func (r *Recorder) Update(fn func(*pb.Session)) {
	r.change(func() {
		fn(r.part)
		part.Sanitize(r.part)
	})
}

// Sample adds a copy of a rated sample.
func (r *Recorder) Sample(sample *pb.Sample) {
	r.change(func() {
		sample = proto.CloneOf(sample)
		part.SanitizeSample(sample)
		part.Add(r.part, sample)
		if len(r.samples) == sampleQueueLimit {
			r.samples = slices.Delete(r.samples, 0, 1)
			r.service.metrics.drop(droppedSample, 1)
		}
		r.samples = append(r.samples, sample)
	})
}

// End ends the session on this node, and publishes its summary. reason is the name of a LiveKit DisconnectReason.
func (r *Recorder) End(reason string) {
	var ended *pb.Session
	r.change(func() {
		r.part.Live, r.part.LeaveReason = false, reason
		if !r.stored && !r.connected() {
			r.series = archive.Attempts
		}
		r.enqueue()
		ended = proto.CloneOf(r.part)
	})
	if ended != nil {
		r.service.summarize(ended)
	}
}

func (r *Recorder) connected() bool { return r.part.Transport != "" && r.part.JoinFailure == "" }

// enqueue counts an ended session against queueLimit, or drops it. A stored one is never dropped, because it would look
// like a node failure. Their number does not grow while the disk fails.
func (r *Recorder) enqueue() {
	s := r.service
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.queued[r.series] < queueLimit || r.stored {
		s.queued[r.series]++
		return
	}
	r.dirty = false
	delete(s.recorders, r.key)
	s.metrics.drop(droppedSession, 1)
}

// checkpoint returns a copy of what is due to be written to a series, and a function to call with the outcome. That
// function is nil if nothing is due.
func (r *Recorder) checkpoint(series archive.Series, now time.Time) (c archive.Checkpoint, done func(error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	undecided := r.part.Live && !r.stored && !r.connected() && now.Sub(time.UnixMilli(r.part.StartMs)) < attemptTimeout
	if !r.dirty || r.series != series || undecided {
		return c, nil
	}
	c.Part = proto.CloneOf(r.part)
	for _, sample := range r.samples {
		c.Samples = append(c.Samples, proto.CloneOf(sample)) // a finding may share the original
	}
	wasStored := r.stored
	r.samples, r.dirty, r.stored = nil, false, true
	return c, func(err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		s := r.service
		if err != nil {
			r.dirty, r.stored = true, wasStored
			s.metrics.drop(droppedSample, len(c.Samples))
		} else if !c.Part.Live {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.queued[series]--
			delete(s.recorders, r.key)
		}
	}
}

// markInterrupted ends a stored part that an earlier process left live.
func (s *Service) markInterrupted(p *pb.Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.Live && s.recorders[part.Key(p)] == nil {
		p.Live, p.LeaveReason = false, verdict.NodeFailure
	}
}
