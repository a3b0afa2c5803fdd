// Package track fans out the packets of one Source to any number of Sinks, which are clients and links to other nodes.
// Packets are not copied. Each sink receives the layers that it wants, and the union of those layers is requested from
// the source. Keyframe and retransmission requests are also forwarded to the source, with identical requests from
// different sinks merged into one.
//
// A track has no goroutine of its own. It runs on the goroutines that push packets, so a deferred request is sent when
// the next packet arrives. Sinks that are attached via a Queue are served by its goroutine instead, so that a large
// audience is spread over several cores. A sink that panics is detached without affecting the others; see
// Track.SetMonitor.
package track

import (
	"sync"
	"sync/atomic"

	"maille/relay"
	"maille/relay/ring"
)

const (
	// liveTimeout is how long a layer counts as live after its last packet.
	liveTimeout = 1e9 // nanoseconds
	never       = 1<<63 - 1
	// clockInterval is the minimum time between two clock mappings of an encoding. Publishers normally send a mapping
	// every one to five seconds. Each mapping costs a message on every link, so floods must be suppressed.
	clockInterval = 100 * 1e6 // nanoseconds
)

// Track is a published track on this node. Its methods may be called from any goroutine. Push processes one packet at a
// time per encoding, and different encodings concurrently.
type Track struct {
	id   relay.TrackID
	kind relay.Kind
	mime string
	now  func() int64

	taps      atomic.Pointer[[]*Tap]      // copy-on-write; writers hold mu
	groups    atomic.Pointer[[]*tapGroup] // the taps by queue; copy-on-write like taps
	classify  atomic.Pointer[classifier]
	isolation atomic.Pointer[isolation] // never nil
	encodings [relay.MaxSpatial]encoding
	seen      [relay.MaxSpatial * relay.MaxTemporal]atomic.Int64 // last arrival time per layer; 0 if never
	// lowestFrameAt is when the latest frame of the lowest simulcast encoding started to arrive.
	lowestFrameAt atomic.Int64
	clocks        [relay.MaxSpatial]atomic.Pointer[relay.Clock]
	demand        atomic.Uint32
	muted         atomic.Bool
	mutedAt       atomic.Int64 // when the track was last muted; 0 if never
	meter         meter
	drops         relay.Drops

	keyframeDue atomic.Int64 // when the next deferred keyframe request is due
	fallbackEnd atomic.Int64 // see fallbackTime
	lowerAt     atomic.Int64 // when to remove unwanted layers from the source's demand
	sweepAt     atomic.Int64 // when to release the expired packets of paused encodings

	mu         sync.Mutex // guards the fields below and all writes to taps and demand
	source     relay.Source
	sentDemand relay.LayerSet // the demand last sent to source
	newSource  bool           // no demand has been sent to source yet
	notifying  bool           // a goroutine is calling source.Demand without holding mu
	budget     keyframeBudget
	closed     bool
}

// Classifier assigns a packet to a layer before the track processes it. Package audio uses it to move packets that are
// not from a room's loudest speakers to a layer that most sinks do not want.
type Classifier interface {
	// Classify is called for every pushed packet, including late packets and duplicates. Calls are serialised per
	// encoding. It may set Temporal and Omitted.
	Classify(*relay.Packet)
}

// SetClassifier sets the track's classifier. Packets pushed earlier keep their layer.
func (t *Track) SetClassifier(c Classifier) {
	holder, _ := c.(Holder)
	t.classify.Store(&classifier{c, holder})
}

// Classifier returns the track's classifier, or nil.
func (t *Track) Classifier() Classifier {
	if c := t.classify.Load(); c != nil {
		return c.Classifier
	}
	return nil
}

// Option configures a new track.
type Option func(*Track)

// WithClock sets the clock used to time keyframe and retransmission requests. It must return nanoseconds on the same
// clock as Packet.Arrived. The default is relay.Now.
func WithClock(now func() int64) Option { return func(t *Track) { t.now = now } }

// New returns a track with no source and no sinks. mime is the MIME type of its codec, such as "video/VP8".
func New(id relay.TrackID, kind relay.Kind, mime string, options ...Option) *Track {
	t := &Track{id: id, kind: kind, mime: mime, now: relay.Now}
	for _, option := range options {
		option(t)
	}
	t.taps.Store(new([]*Tap))
	t.groups.Store(new([]*tapGroup))
	t.SetMonitor(nil)
	t.keyframeDue.Store(never)
	t.lowerAt.Store(never)
	return t
}

// ID returns the track's mesh-wide ID.
func (t *Track) ID() relay.TrackID { return t.id }

// Kind returns whether the track is audio or video.
func (t *Track) Kind() relay.Kind { return t.kind }

// Mime returns the MIME type of the track's codec.
func (t *Track) Mime() string { return t.mime }

// IsSmall reports whether p is from the lowest encoding of a video without SVC, which is what a grid of tiles shows. The
// links of a busy node let such packets wait for its relay.Cadence.
func (t *Track) IsSmall(p *relay.Packet) bool {
	return t.kind == relay.Video && p.Encoding == 0 && !t.meter.layered.Load()
}

// Push takes ownership of the caller's reference to p, stores p for retransmission and delivers it to every sink that
// receives its layer. Duplicates are dropped, but late packets that fill a gap are delivered. Push does not allocate.
func (t *Track) Push(p *relay.Packet) {
	defer p.Release()
	if p.Encoding >= relay.MaxSpatial || p.Spatial >= relay.MaxSpatial || p.Temporal >= relay.MaxTemporal {
		t.drops.Add(relay.DropMalformed)
		return
	}
	fresh, muted := t.accept(p)
	if muted {
		t.dropMuted(p)
		return
	}
	if fresh && p.Arrived >= t.keyframeDue.Load() {
		t.sendDue(p.Arrived)
	}
	if fresh && p.FrameStart && p.Encoding == 0 && t.kind == relay.Video && !t.meter.layered.Load() {
		t.detectStall(p.Arrived)
	}
	if p.Arrived >= t.lowerAt.Load() {
		t.notifySource()
	}
	if fresh && p.Arrived >= t.sweepAt.Load() {
		t.sweepAt.Store(p.Arrived + sweepInterval)
		for i := range t.encodings {
			t.encodings[i].expire(p.Arrived)
		}
	}
}

// accept classifies and delivers a packet, unless the track is muted. fresh is false if it was dropped or held.
func (t *Track) accept(p *relay.Packet) (fresh, muted bool) {
	e := &t.encodings[p.Encoding]
	e.deliverMu.Lock()
	defer e.deliverMu.Unlock()
	if t.dropsMuted(e, p) {
		return false, true
	}
	if c := t.classify.Load(); c != nil {
		if h := c.holder; h != nil && p.Encoding == 0 {
			if h.Hold(p) {
				return false, false
			}
			t.deliverHeld(e, h, p.Arrived)
		}
		c.Classify(p)
	}
	return t.deliver(e, p, p.Arrived), false
}

// deliver stores a packet and delivers it to the sinks. It returns false if the packet was dropped. since is for
// Delivery.Since. The caller must hold e.deliverMu.
func (t *Track) deliver(e *encoding, p *relay.Packet, since int64) bool {
	switch e.put(p, t.ringSize()) {
	case ring.Duplicate:
		e.duplicates.Add(1)
		t.drops.Add(relay.DropDuplicate)
		return false
	case ring.Late:
		t.drops.Add(relay.DropLate)
		return false
	}
	e.packets.Add(1)
	e.bytes.Add(uint64(len(p.Payload)))
	t.meter.record(p)
	t.seen[p.Spatial*relay.MaxTemporal+p.Temporal].Store(p.Arrived)
	if p.Keyframe {
		t.keyframeArrived(p.Spatial)
	}

	switch {
	case t.fanOut(p, since):
		if t.forwards(p) {
			e.keep(p.Arrived)
		}
	case t.kind == relay.Audio && p.Temporal > 0:
		t.drops.Add(relay.DropSilent)
	default:
		t.drops.Add(relay.DropNotWanted)
	}
	return true
}

// forwards reports whether a sink may forward packets of p's encoding. A link also observes the simulcast encodings that
// it does not forward, but never retransmits their packets.
func (t *Track) forwards(p *relay.Packet) bool {
	return t.Demand().HasSpatial(p.Encoding) || t.meter.layered.Load()
}

func (t *Track) ringSize() int {
	if t.kind == relay.Audio {
		return audioRing
	}
	return videoRing
}

// Clock stores an RTP-to-NTP mapping and delivers it to every sink, at most once every 100 ms per encoding.
func (t *Track) Clock(c relay.Clock) {
	if c.Spatial >= relay.MaxSpatial {
		t.drops.Add(relay.DropMalformed)
		return
	}
	last := &t.clocks[c.Spatial]
	before := last.Load()
	if before != nil && uint64(c.Arrived-before.Arrived) < clockInterval || !last.CompareAndSwap(before, &c) {
		return
	}
	t.each(*t.taps.Load(), func(tap *Tap) { tap.sink.Clock(c) })
}

// LastClock returns an encoding's latest clock mapping. It returns false if there is none.
func (t *Track) LastClock(encoding uint8) (relay.Clock, bool) {
	if encoding >= relay.MaxSpatial {
		return relay.Clock{}, false
	}
	c := t.clocks[encoding].Load()
	if c == nil {
		return relay.Clock{}, false
	}
	return *c, true
}

// Lookup returns a stored packet, or nil if there is none. The caller must release the packet.
func (t *Track) Lookup(encoding uint8, seq uint16) *relay.Packet {
	if encoding >= relay.MaxSpatial {
		return nil
	}
	return t.encodings[encoding].lookup(seq)
}

// Live returns the layers that arrived within the last second.
func (t *Track) Live() relay.LayerSet {
	now := t.now()
	var live relay.LayerSet
	for i := range t.seen {
		if at := t.seen[i].Load(); at != 0 && now-at <= liveTimeout {
			live |= 1 << i
		}
	}
	return live
}

// Close ends the track. It closes each sink once, releases the stored packets and unsubscribes from all layers at the
// source. Packets pushed afterwards are dropped, and sinks attached afterwards are closed immediately. Close is
// idempotent.
func (t *Track) Close() {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return
	}
	t.closed = true
	taps := *t.taps.Swap(new([]*Tap))
	t.groups.Store(new([]*tapGroup))
	for _, tap := range taps {
		tap.stop()
	}
	t.demand.Store(0)
	t.mu.Unlock()
	t.notifySource()
	for _, tap := range taps {
		_ = t.isolation.Load().unit.Do(tap.sink.Close)
	}
	for i := range t.encodings {
		t.encodings[i].close()
	}
}
