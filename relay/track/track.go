// Package track passes the packets of one Source to any number of Sinks, which are clients and
// links to other nodes. It does not copy packets. A sink gets the layers that it wants, and the
// source is asked for the layers that any sink wants. Requests for keyframes and missing packets
// also go to the source, one for all sinks that make the same request.
//
// A track has no goroutine. It works in the goroutines that push packets, so a delayed request is
// sent when the next packet arrives.
package track

import (
	"sync"
	"sync/atomic"

	"maille/relay"
	"maille/relay/ring"
)

const (
	// liveFor is how long after its last packet a layer counts as live.
	liveFor = 1e9 // nanoseconds
	never   = 1<<63 - 1
	// clockEvery is the minimum time between two clock pairs of an encoding. Publishers send one
	// every one to five seconds. Each costs a message on every link, so a flood must not pass.
	clockEvery = 100 * 1e6 // nanoseconds
)

// Track is one published track on this node. Its methods may be called from any goroutine. Push
// handles one packet of an encoding at a time, and several encodings at once.
type Track struct {
	id   relay.TrackID
	kind relay.Kind
	mime string
	now  func() int64

	taps      atomic.Pointer[[]*Tap] // copy on write under mu
	classify  atomic.Pointer[Classifier]
	encodings [relay.MaxSpatial]encoding
	seen      [relay.MaxSpatial * relay.MaxTemporal]atomic.Int64 // last arrival by layer, 0 never
	clocks    [relay.MaxSpatial]atomic.Pointer[relay.Clock]
	demand    atomic.Uint32
	muted     atomic.Bool
	meter     meter
	drops     relay.Drops

	keyframeDue atomic.Int64 // when a delayed keyframe request is due
	lowerAt     atomic.Int64 // when the source is told that fewer layers are wanted

	mu      sync.Mutex // guards all below and every write of taps and demand
	source  relay.Source
	told    relay.LayerSet // the demand that source knows
	fresh   bool           // source knows no demand yet
	telling bool           // a goroutine calls source.Demand, without mu
	budget  keyframeBudget
	closed  bool
}

// Classifier chooses the layer of a packet before the track uses it. Package audio moves
// packets that are not among the loudest of a room to a layer that most sinks do not want.
type Classifier interface {
	// Classify is called for each pushed packet, also for late ones and duplicates, and for one
	// packet of an encoding at a time. It may set Temporal and Omitted.
	Classify(*relay.Packet)
}

// SetClassifier sets the track's classifier. Earlier packets keep their layer.
func (t *Track) SetClassifier(c Classifier) { t.classify.Store(&c) }

// Option changes a new track.
type Option func(*Track)

// WithClock sets the clock of keyframe and resend requests, in nanoseconds on the
// clock of Packet.Arrived. The default is relay.Now.
func WithClock(now func() int64) Option { return func(t *Track) { t.now = now } }

// New returns a track without source and sinks. mime is its codec, such as
// "video/VP8".
func New(id relay.TrackID, kind relay.Kind, mime string, options ...Option) *Track {
	t := &Track{id: id, kind: kind, mime: mime, now: relay.Now}
	for _, option := range options {
		option(t)
	}
	t.taps.Store(new([]*Tap))
	t.keyframeDue.Store(never)
	t.lowerAt.Store(never)
	return t
}

// ID returns the track's name in the mesh.
func (t *Track) ID() relay.TrackID { return t.id }

// Kind tells audio from video.
func (t *Track) Kind() relay.Kind { return t.kind }

// Mime returns the codec.
func (t *Track) Mime() string { return t.mime }

// Push takes over the caller's reference to p, stores p for retransmissions and passes it to
// every sink that gets its layer. It drops duplicates, but not late packets that fill a gap. It
// allocates nothing.
func (t *Track) Push(p *relay.Packet) {
	defer p.Release()
	if p.Encoding >= relay.MaxSpatial || p.Spatial >= relay.MaxSpatial || p.Temporal >= relay.MaxTemporal {
		t.drops.Add(relay.DropMalformed)
		return
	}
	e := &t.encodings[p.Encoding]
	e.turn.Lock()
	if t.dropsMuted(e, p) {
		e.turn.Unlock()
		t.dropMuted(p)
		return
	}
	if c := t.classify.Load(); c != nil {
		(*c).Classify(p)
	}
	fresh := t.pass(e, p)
	e.turn.Unlock()
	if fresh && p.Arrived >= t.keyframeDue.Load() {
		t.sendDue(p.Arrived)
	}
	if fresh && p.FrameStart && p.Encoding == 0 && t.kind == relay.Video && !t.meter.layered.Load() {
		t.notifyStalled(p.Arrived)
	}
	if p.Arrived >= t.lowerAt.Load() {
		t.tellSource()
	}
}

// pass stores a packet and passes it to the sinks. It returns false if it drops the packet. The
// caller holds e.turn.
func (t *Track) pass(e *encoding, p *relay.Packet) bool {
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
	t.meter.note(p)
	t.seen[p.Spatial*relay.MaxTemporal+p.Temporal].Store(p.Arrived)
	if p.Keyframe {
		t.keyframeArrived(p.Spatial)
	}

	layer := uint32(relay.Layer(p.Spatial, p.Temporal))
	wanted := false
	for _, tap := range *t.taps.Load() {
		if tap.gets.Load()&layer != 0 {
			tap.sink.Push(p)
			wanted = true
		}
	}
	switch {
	case wanted:
	case t.kind == relay.Audio && p.Temporal > 0:
		t.drops.Add(relay.DropSilent)
	default:
		t.drops.Add(relay.DropNotWanted)
	}
	return true
}

func (t *Track) ringSize() int {
	if t.kind == relay.Audio {
		return audioRing
	}
	return videoRing
}

// Clock stores a clock pair and passes it to every sink, for each encoding once in 100 ms.
func (t *Track) Clock(c relay.Clock) {
	if c.Spatial >= relay.MaxSpatial {
		t.drops.Add(relay.DropMalformed)
		return
	}
	last := &t.clocks[c.Spatial]
	before := last.Load()
	if before != nil && uint64(c.Arrived-before.Arrived) < clockEvery || !last.CompareAndSwap(before, &c) {
		return
	}
	for _, tap := range *t.taps.Load() {
		tap.sink.Clock(c)
	}
}

// LastClock returns the newest clock pair of an encoding, false if there is none.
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

// Lookup returns a stored packet, retained for the caller, or nil.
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
		if at := t.seen[i].Load(); at != 0 && now-at <= liveFor {
			live |= 1 << i
		}
	}
	return live
}

// Close ends the track. It closes each sink once, releases the stored packets, and tells the
// source that no layer is wanted. Packets that are pushed later are dropped, and sinks that are
// attached later are closed at once. Close may be called again.
func (t *Track) Close() {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return
	}
	t.closed = true
	taps := *t.taps.Swap(new([]*Tap))
	t.demand.Store(0)
	t.mu.Unlock()
	t.tellSource()
	for _, tap := range taps {
		tap.sink.Close()
	}
	for i := range t.encodings {
		t.encodings[i].close()
	}
}
