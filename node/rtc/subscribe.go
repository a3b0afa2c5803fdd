package rtc

import (
	"sync"
	"sync/atomic"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/layer"
	"maille/relay/packet"
	"maille/relay/track"
)

// Subscriber sends one track to one client. It chooses a layer, renumbers, encrypts, and answers feedback.
type Subscriber struct {
	peer *Peer
	down Down
	nth  uint64 // of the peer's subscriptions

	section       *section   // guarded by Peer.mu, like the next two lines
	ssrc, rtxSSRC uint32     // of the section
	wait          answerWait // until the client knows the section
	bound         atomic.Pointer[binding]

	sent, bytes, resent atomic.Uint64
	nacked, keyframes   atomic.Uint64
	drops               relay.Drops
	report              atomic.Pointer[ReceiverReport]

	mu       sync.Mutex // guards all below
	track    *track.Track
	tap      *track.Tap // nil until started
	out      forwarder
	active   *activeState   // nil while idle; use state
	demanded relay.LayerSet // what the tap was last told to want
	watched  relay.LayerSet // and to hear, see forwarder.demand
	rtxSeq   uint16         // next number of the retransmission stream
	begun    uint16         // first number sent, of a packet with media
	newest   uint16         // highest number sent
	key      uint16         // where the newest keyframe begins, if keyed
	keyed    bool
	started  bool
	ended    bool
	delay    bool // the client is to be told the playout delay

	silents    uint8 // silent packets sent, see Options.SilentPackets
	silentAt   int64 // when the next one is sent, 0 until the track could send
	allocation allocation
}

// binding is what was negotiated with the client for this track.
type binding struct {
	pt, rtx  uint8 // rtx is 0 without retransmission format
	red      uint8 // payload type of RED, 0 when the client does not take it
	ssrc     uint32
	rtxSSRC  uint32
	counters *counters // of the two
	ids      packet.ExtMap
	usable   bool        // the client takes the codec
	formats  []sdp.Codec // all that the client takes
}

func newSubscriber(p *Peer, d Down, t *track.Track) *Subscriber {
	s := &Subscriber{peer: p, down: d, track: t, out: newForwarder(d, p.engine.now()), nth: p.path.subscribed.Add(1)}
	s.rtxSeq = firstSeq()
	_, s.delay = p.options.Playout.value(d.Kind)
	s.allocation.class = d.Class
	if p.path.short.Load() && d.Kind == relay.Video {
		s.out.grant(allocate.Choice{On: true}, false, p.engine.now()) // the lowest layer for a start
	}
	p.path.dirty.Store(true)
	return s
}

// start attaches the subscriber to its track once it can send.
func (s *Subscriber) start() {
	now := s.peer.engine.now()
	s.peer.mu.Lock()
	waits := now < s.wait.until
	s.peer.mu.Unlock()
	if b := s.bound.Load(); b == nil || !b.usable || waits {
		return
	}
	s.mu.Lock()
	if s.started || s.ended {
		s.mu.Unlock()
		return
	}
	s.started = true
	t := s.track
	if e := t.Stats().Encodings; s.out.svc && e[1].Packets+e[2].Packets > 0 {
		s.out.simulcast(now)
	}
	s.out.live(t.Live(), now)
	demand, watched := s.out.demand()
	s.demanded, s.watched = demand, watched
	s.mu.Unlock()

	tap := t.Attach(s, demand) // closes s at once if the track has ended
	tap.Observe(watched)
	s.mu.Lock()
	current := !s.ended && s.track == t
	if current {
		s.tap = tap
	}
	s.mu.Unlock()
	if !current {
		tap.Detach()
		return
	}
	s.refresh()
}

// refresh shows a picture as soon as possible: by replaying the running group of pictures of the wanted
// layer, else that of a lower one until the next keyframe of the wanted one comes. A client that sees a
// picture already gets no replay, nor one whose path would queue it. A replay pushes, so it must not hold mu.
func (s *Subscriber) refresh() {
	now := s.peer.engine.now()
	s.mu.Lock()
	s.out.live(s.track.Live(), now)
	tap := s.tap
	if tap == nil {
		s.mu.Unlock()
		return
	}
	s.updateDemand()
	spatial, keyframe := s.out.keyframe(now)
	shown := s.out.spatial() >= 0
	s.mu.Unlock()
	if keyframe && (shown || !s.replay(tap, spatial, now)) {
		tap.Keyframe(spatial)
	}
}

// replay shows the running group of pictures of the highest layer that the path allows. It reports whether
// that is the wanted one.
func (s *Subscriber) replay(tap *track.Tap, wanted uint8, now int64) bool {
	for layer := int(wanted); layer >= 0; layer-- {
		encoding := uint8(layer)
		smallest := layer == 0 || tap.Behind(encoding-1) == 0
		if !s.peer.path.allowReplay(float64(tap.Behind(encoding)), smallest, now) {
			continue
		}
		if encoding < wanted {
			s.offer(encoding)
		}
		if tap.Replay(encoding) {
			return encoding == wanted
		}
	}
	return false
}

// offer makes ready for a picture of a lower layer than the wanted one.
func (s *Subscriber) offer(layer uint8) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended && s.out.selector != nil {
		s.out.selector.Offer(layer)
		s.updateDemand()
	}
}

// updateDemand tells the track which layers are wanted, if that changed; the caller holds mu.
func (s *Subscriber) updateDemand() {
	demand, watched := s.out.demand()
	if demand != s.demanded {
		s.demanded = demand
		s.tap.Want(demand)
	}
	if watched != s.watched {
		s.watched = watched
		s.tap.Observe(watched)
	}
}

// updateTrack asks for layers, keyframes and packets. The caller holds mu, and may take the lock of the track.
func (s *Subscriber) updateTrack(now int64) {
	if s.tap == nil {
		return
	}
	s.updateDemand()
	if spatial, ok := s.out.keyframe(now); ok {
		s.tap.Keyframe(spatial)
	}
	if s.active == nil {
		return
	}
	for encoding, seqs := range s.active.pending.Due(now) {
		if len(seqs) > 0 {
			s.track.Resend(uint8(encoding), seqs)
		}
	}
}

// tick lets time pass while no packets do.
func (s *Subscriber) tick(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.out.live(relay.NoLayers, now)
	s.releaseIfIdle(now)
	s.sendSilent(now)
	s.updateTrack(now)
}

// end stops sending; the section is freed by the peer.
func (s *Subscriber) end() {
	s.mu.Lock()
	tap := s.tap
	s.ended = true
	s.mu.Unlock()
	if tap != nil {
		tap.Detach()
	}
}

// Close is called by the track when it ends. The peer frees the section.
func (s *Subscriber) Close() { s.peer.unsubscribe(s.down.Sid, s) }

// Select bounds the layers sent: spatial 0 to 2 from the smallest picture, temporal 0 to 3.
func (s *Subscriber) Select(maxSpatial, maxTemporal uint8) {
	s.change(func(w *layer.Want) { *w = clientWish(maxSpatial, maxTemporal, w.Paused) })
}

// Pause stops and resumes the packets; the section stays.
func (s *Subscriber) Pause(paused bool) {
	s.change(func(w *layer.Want) { w.Paused = paused })
}

func (s *Subscriber) change(f func(wish *layer.Want)) {
	s.mu.Lock()
	f(&s.out.wish)
	s.out.apply(s.peer.engine.now())
	s.mu.Unlock()
	s.refresh()
}

type SubscriberStats struct {
	Packets, Bytes uint64 // sent for the first time; payload bytes
	Resent         uint64 // packets
	Nacked         uint64 // packets the client asked for again
	Keyframes      uint64 // requests of the client
	Drops          map[string]uint64
}

// Report returns the packets sent for the first time, and the client's last receiver report or nil.
func (s *Subscriber) Report() (sent uint64, last *ReceiverReport) {
	return s.sent.Load(), s.report.Load()
}

func (s *Subscriber) Stats() SubscriberStats {
	return SubscriberStats{
		Packets: s.sent.Load(), Bytes: s.bytes.Load(), Resent: s.resent.Load(), Nacked: s.nacked.Load(),
		Keyframes: s.keyframes.Load(), Drops: s.drops.Snapshot(),
	}
}
