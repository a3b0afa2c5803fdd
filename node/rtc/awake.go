package rtc

import (
	"slices"
	"sync"

	"maille/relay"
	"maille/relay/allocate"
)

// awakeList holds the subscriptions of a peer that send packets or have a timer pending. Periodic work visits only
// these, because a meeting of n participants has n² subscriptions, of which few carry media. The others are asleep until
// a packet arrives or the client changes its request.
type awakeList struct {
	mu   sync.Mutex // guards subs and Subscriber.position; taken after Subscriber.mu
	subs []*Subscriber
}

// minAwakeCapacity is the capacity below which an awakeList does not shrink. It fits the subscriptions of a small meeting.
const minAwakeCapacity = 16

func (l *awakeList) add(s *Subscriber) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.position = int32(len(l.subs))
	l.subs = append(l.subs, s)
}

func (l *awakeList) remove(s *Subscriber) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.subs) - 1
	last := l.subs[n]
	l.subs[s.position], last.position = last, s.position
	l.subs[n], l.subs = nil, l.subs[:n]
	if cap(l.subs) > max(4*n, minAwakeCapacity) { // all subscriptions are awake when the client joins
		l.subs = slices.Clone(l.subs)
	}
}

// snapshot is a copy of an awakeList, whose subscriptions can be locked without holding the list's lock. Snapshots are
// pooled, so that periodic work neither allocates nor keeps buffers for each peer.
type snapshot struct {
	subs    []*Subscriber
	reports []byte // scratch space of sendReports
}

var snapshots = sync.Pool{New: func() any { return new(snapshot) }}

// snapshot returns the subscriptions that are awake. The caller releases it.
func (l *awakeList) snapshot() *snapshot {
	c := snapshots.Get().(*snapshot)
	l.mu.Lock()
	defer l.mu.Unlock()
	c.subs = append(c.subs[:0], l.subs...)
	return c
}

func (c *snapshot) release() {
	clear(c.subs)
	snapshots.Put(c)
}

// Awake iterates over the subscriptions that have sent packets in the last few seconds or may be about to, including
// those that are paused for lack of bandwidth.
func (p *Peer) Awake(yield func(relay.TrackID, *Subscriber) bool) {
	awake := p.awake.snapshot()
	defer awake.release()
	for _, s := range awake.subs {
		if !yield(s.down.Sid, s) {
			return
		}
	}
}

// wake starts the subscription's timers, or keeps them running. The caller holds mu.
func (s *Subscriber) wake(now int64) {
	s.wokenAt = max(s.wokenAt, now)
	if !s.awake {
		s.enlist()
	}
}

func (s *Subscriber) enlist() {
	if s.ended {
		return
	}
	p := s.peer
	now := p.engine.now()
	s.awake = true
	p.awake.add(s)
	p.jobs.report.RunAt(now + int64(reportTick))
	if s.out.video {
		if p.path.short.Load() { // the last allocation left no bandwidth for this video
			s.out.grant(allocate.Choice{On: true}, false, now)
			s.notifyHeld()
		}
		p.path.dirty.Store(true)
	}
}

// sleep stops the subscription's timers. The caller holds mu.
func (s *Subscriber) sleep() {
	if !s.awake {
		return
	}
	s.awake = false
	s.out.abandonHandover()
	s.countTraffic()
	s.peer.awake.remove(s)
	if s.out.video {
		s.peer.path.dirty.Store(true)
	}
}

// timerPending reports whether tick or the allocator has anything left to do. The caller holds mu.
func (s *Subscriber) timerPending(now int64) bool {
	switch {
	case s.active != nil || s.turn.hasBacklog() || !s.out.idle(now) || s.needsSilent() || s.out.next != nil:
		return true
	case !s.out.video || s.out.requested.Paused:
		return false
	}
	// A video that bandwidth or overload limits waits for the limit to end. Otherwise its layer selector looks for a
	// fallback and repeats keyframe requests, until the whole track has been silent for longPause.
	return s.out.granted != allLayers || s.out.ceiling != allLayers || now-s.wokenAt <= longPause
}
