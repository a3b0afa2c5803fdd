package transcripts

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/mesh/view"
	"maille/node/blob"
	"maille/node/util/pause"
	"maille/node/work"
	transcribepb "maille/proto/transcribe"
)

const (
	// jobInterval is how often a node checks whether a transcript has ended.
	jobInterval = time.Second
	// saveInterval is the least time between two writes of a journal, so that simultaneous speakers share one.
	saveInterval = 100 * time.Millisecond
)

// Journal is this node's part in an unfinished transcript: what it records, and the copies that it holds. Its goroutine
// saves it, finishes it and removes it.
type Journal struct {
	service *Service
	id      string
	draft   *draft
	clock   *journalClock
	wake    chan struct{} // capacity 1

	dating  atomic.Bool           // this process has had a session, so the journal needs its clock
	writers atomic.Int64          // sessions and utterances that may still add to the journal
	failing atomic.Bool           // the last save has failed
	problem atomic.Pointer[error] // why the last step failed

	mu       sync.Mutex            // guards the fields below
	pending  []*transcribepb.Batch // recorded, but in no segment yet; maxJournalSize limits them
	unsaved  bool                  // something that was recorded is not stored yet
	ownClock []*transcribepb.Clock // as last recorded
	unread   map[string]bool       // the segments on this node's disk that are newer than draft, by name

	// These fields are owned by the journal's goroutine.
	own       segmenter
	loaded    map[string]int64 // the sizes of the segments on this node's disk that draft contains, by name
	running   runningTime
	endedAt   time.Time // when this node saw the transcript end
	finishAt  time.Time // of the next attempt
	finishErr error
}

// acquire returns a retained journal, or nil if the node is shutting down.
func (s *Service) acquire(id string) *Journal {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil
	}
	j := s.journals[id]
	if j == nil {
		j = &Journal{
			service: s, id: id, draft: newDraft(), clock: newJournalClock(s.deps.Cluster), wake: make(chan struct{}, 1),
			unread: make(map[string]bool), loaded: make(map[string]int64), own: segmenter{writer: work.NewWriter(0, s.self)},
		}
		s.journals[id] = j
		s.deps.Faults.Loop(s.ctx, &s.workers, "transcript", j.run)
	}
	j.Retain()
	return j
}

// Open returns a retained journal to which the caller adds utterances, or nil if the node is shutting down.
func (s *Service) Open(h *transcribepb.Header) *Journal {
	j := s.acquire(h.Id)
	if j != nil {
		j.record(&transcribepb.Batch{Header: h})
		j.dating.Store(true)
		j.noteClock()
	}
	return j
}

func (s *Service) findJournal(id string) *Journal {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.journals[id]
}

func (s *Service) allJournals() []*Journal {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.journals))
}

// Retain keeps the transcript from being finished until Release is called. It accepts a nil receiver.
func (j *Journal) Retain() {
	if j != nil {
		j.writers.Add(1)
	}
}

// Release accepts a nil receiver.
func (j *Journal) Release() {
	if j != nil {
		j.writers.Add(-1)
	}
}

// ID returns the ID of the transcript, or "" for a nil receiver.
func (j *Journal) ID() string {
	if j == nil {
		return ""
	}
	return j.id
}

// header accepts a nil receiver. It returns nil until a segment has been read.
func (j *Journal) header() *transcribepb.Header {
	if j == nil {
		return nil
	}
	return j.draft.Header()
}

// Add records a state of an utterance that UnixMilli has dated. It takes ownership of u.
func (j *Journal) Add(u *transcribepb.Utterance) {
	if u.Clock = j.clock.id; j.draft.Admits(u.Id) {
		j.record(&transcribepb.Batch{Utterances: []*transcribepb.Utterance{u}})
	}
}

// record adds a batch to this process's segments, if it is news.
func (j *Journal) record(b *transcribepb.Batch) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.draft.Add(b) {
		return
	}
	if j.pending, j.unsaved = append(j.pending, b), true; b.Clocks != nil {
		j.ownClock = b.Clocks
	}
	j.wakeUp()
}

func (j *Journal) wakeUp() {
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

func (j *Journal) locked(fn func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fn()
}

// saving reports whether something that was recorded is about to be stored.
func (j *Journal) saving() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.unsaved && !j.failing.Load()
}

func (j *Journal) run() {
	s := j.service
	tick := time.NewTicker(jobInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			j.report(j.save())
			return
		case <-j.wake:
		case <-tick.C:
		}
		version := j.draft.Version()
		obsolete, err := j.step()
		if obsolete && j.remove(version) {
			return
		}
		j.report(err)
		pause.For(s.ctx, saveInterval)
	}
}

// step reports whether this node no longer needs its segments.
func (j *Journal) step() (obsolete bool, err error) {
	s := j.service
	if err = j.load(); j.header() == nil {
		return err == nil, err
	}
	active := j.active()
	j.noteClock()
	j.running.observe(active && s.deps.Raft.Quorum(), s.now())
	if !active && j.expired(s.now()) {
		s.deps.Log.Warn("discarding a transcript that could not be finished in time", "transcript", j.id)
		return true, nil
	}
	err = errors.Join(err, j.save())
	switch h := j.header(); {
	case s.deleted(h):
		return true, nil
	case !blob.Within(h.Regions, s.region): // a token has narrowed the room's regions
		ctx, cancel := context.WithTimeout(s.ctx, callTimeout)
		defer cancel()
		return err == nil && s.space.Await(ctx, j.id), err
	case active:
		j.endedAt = time.Time{}
		return false, err
	case err == nil && j.handsOver():
		return false, nil
	}
	obsolete = j.tryFinish()
	return obsolete, errors.Join(err, j.finishErr)
}

// active reports whether the transcript can still grow, and keeps its header current.
func (j *Journal) active() bool {
	h := j.header()
	if current := j.service.parts.Running(h); current != nil {
		current.UpdatedMs = max(current.UpdatedMs, h.UpdatedMs+1) // the clock of h's node may be ahead
		j.record(&transcribepb.Batch{Header: current})
		return true
	}
	return j.writers.Load() > 0
}

// handsOver reports whether this node is draining, and a serving one has its segments and should get the files.
func (j *Journal) handsOver() bool {
	s := j.service
	self, _ := s.deps.Cluster.Members().Node(s.self)
	job, _ := s.Jobs.Table.Get(j.id)
	return self.State != view.Serving && job.GetRevision() == 0 && !s.space.Progress(j.id).Behind &&
		len(s.parts.Blobs.Recipients(j.id, j.header().Regions)) > 0
}

// remove deletes the journal, unless it is in use or has changed since the given version of its draft.
func (j *Journal) remove(version int) bool {
	s := j.service
	s.mu.Lock()
	defer s.mu.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.writers.Load() > 0 || len(j.unread) > 0 || j.draft.Version() != version {
		return false
	}
	var objects []blob.Object
	for name, size := range j.loaded {
		objects = append(objects, blob.Object{Name: name, Size: size})
	}
	if err := s.space.Discard(j.id, objects); err != nil {
		j.report(err)
		return false
	}
	delete(s.journals, j.id)
	return true
}

func (j *Journal) report(err error) {
	if err == nil {
		j.problem.Store(nil)
	} else if j.problem.Swap(&err) == nil {
		j.service.deps.Log.Warn("transcript is delayed", "transcript", j.id, "room", j.header().GetRoom(), "err", err)
	}
}

// Flush waits until the journals are stored, and until other nodes have copies or have refused them.
func (s *Service) Flush(ctx context.Context) {
	for _, j := range s.allJournals() {
		for j.saving() && pause.For(ctx, saveInterval) {
		}
		s.space.Await(ctx, j.id)
	}
}
