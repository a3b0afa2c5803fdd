package transcribe

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	transcribepb "maille/proto/transcribe"
)

// jobInterval is how often a node checks whether a transcript has ended, or needs minutes.
const jobInterval = time.Second

// validID matches the ID of a transcript, which is also the name of its journal.
var validID = regexp.MustCompile(`^TX_[A-Za-z0-9_-]{1,64}$`)

// replica is this node's copy of an unfinished transcript. Its goroutine saves it, replicates it and finishes it.
type replica struct {
	service  *Service
	id       string
	instance string
	journal  *draftJournal
	clock    *journalClock
	wake     chan struct{} // capacity 1

	dating     atomic.Bool           // this process has had a session, so the journal needs its clock
	writers    atomic.Int64          // sessions and utterances that may still add to the journal
	replicated atomic.Int64          // entries that need no further copy
	problem    atomic.Pointer[error] // why the last step failed

	// These fields are owned by the replica's goroutine.
	peers        map[string]*peer
	running      runningTime
	endedAt      time.Time // when this node saw the transcript end
	finishAt     time.Time // of the next attempt
	finishErr    error
	entriesAside int // see writeAside
}

// openReplica returns nil if the node is shutting down. h may be nil for a journal on disk. The caller must hold mu.
func (s *Service) openReplica(id string, h *transcribepb.Header) *replica {
	if s.ctx.Err() != nil {
		return nil
	}
	if r := s.replicas[id]; r != nil {
		return r
	}
	j, err := openJournal(filepath.Join(s.dir, id))
	if err != nil {
		s.deps.Log.Warn("failed to read an unfinished transcript", "transcript", id, "err", err)
	}
	if j.Add(&transcribepb.Batch{Header: h}); j.Header() == nil {
		return nil
	}
	r := &replica{service: s, id: id, instance: rand.Text(), journal: j, wake: make(chan struct{}, 1), peers: make(map[string]*peer)}
	r.clock = newJournalClock(s.deps.Cluster)
	s.replicas[id] = r
	s.deps.Faults.Loop(s.ctx, &s.workers, "transcript", r.run)
	return r
}

func (s *Service) loadReplicas() {
	entries, err := os.ReadDir(s.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.deps.Log.Warn("failed to list unfinished transcripts", "err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		if validID.MatchString(e.Name()) {
			s.openReplica(e.Name(), nil)
		}
	}
}

// acquireReplica returns a retained replica, or nil.
func (s *Service) acquireReplica(h *transcribepb.Header) *replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.openReplica(h.Id, h)
	r.retain()
	return r
}

// acquireForSession is like acquireReplica, for a caller that adds utterances.
func (s *Service) acquireForSession(h *transcribepb.Header) *replica {
	r := s.acquireReplica(h)
	if r != nil {
		r.dating.Store(true)
		r.noteClock()
	}
	return r
}

func (s *Service) findReplica(id string) *replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replicas[id]
}

func (s *Service) allReplicas() []*replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.replicas))
}

// retain keeps the transcript from being finished until release is called. Both accept a nil receiver, as transcriptID does.
func (r *replica) retain() {
	if r != nil {
		r.writers.Add(1)
	}
}

func (r *replica) release() {
	if r != nil {
		r.writers.Add(-1)
	}
}

func (r *replica) transcriptID() string {
	if r == nil {
		return ""
	}
	return r.id
}

func (r *replica) add(b *transcribepb.Batch) {
	if r.journal.Add(b) {
		wakeUp(r.wake)
	}
}

func (r *replica) run() {
	s := r.service
	tick := time.NewTicker(jobInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			r.report(r.journal.Save())
			return
		case <-r.wake:
		case <-tick.C:
		}
		entries := r.journal.Len()
		obsolete, err := r.step()
		if obsolete && r.remove(entries) {
			return
		}
		r.report(err)
	}
}

// step reports whether this node no longer needs its journal.
func (r *replica) step() (obsolete bool, err error) {
	s, active := r.service, r.active()
	r.noteClock()
	r.running.observe(active && s.deps.Raft.Quorum(), s.now())
	if !active && r.expired(s.now()) {
		s.deps.Log.Warn("discarding a transcript that could not be finished in time", "transcript", r.id)
		return true, nil
	}
	allowed := within(r.journal.Header().Regions, s.region)
	copies := 0
	if job, _ := s.jobs.Get(r.id); active || !allowed || job.GetRevision() == 0 {
		copies = r.replicate()
	} else {
		r.replicated.Store(int64(r.journal.Len())) // a copy would recreate the journals that other nodes have removed
	}
	err = r.journal.Save()
	switch {
	case !allowed: // a token has narrowed the room's regions
		return copies > 0, err
	case active:
		r.endedAt = time.Time{}
		return false, err
	case copies > 0 && s.handsOver(r.journal.Header()):
		return false, err
	}
	obsolete = r.tryFinish()
	return obsolete, errors.Join(err, r.finishErr)
}

// active reports whether the transcript can still grow, and keeps its header current.
func (r *replica) active() bool {
	h := r.journal.Header()
	if a, ok := r.service.assignmentOf(h.Room, h.RoomSid, false); ok && a.transcriptID() == r.id {
		current := a.header(r.service.now())
		current.UpdatedMs = max(current.UpdatedMs, h.UpdatedMs+1) // the clock of h's node may be ahead
		r.journal.Add(&transcribepb.Batch{Header: current})
		return true
	}
	return r.writers.Load() > 0
}

// remove deletes the replica, unless it is in use or has grown beyond the given number of entries.
func (r *replica) remove(entries int) bool {
	s := r.service
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.writers.Load() > 0 || r.journal.Len() > entries {
		return false
	}
	delete(s.replicas, r.id)
	r.report(r.journal.Remove())
	return true
}

func (r *replica) report(err error) {
	if err == nil {
		r.problem.Store(nil)
	} else if r.problem.Swap(&err) == nil {
		r.service.deps.Log.Warn("transcript is delayed", "transcript", r.id, "room", r.journal.Header().Room, "err", err)
	}
}
