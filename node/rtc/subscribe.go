package rtc

import (
	"sync"
	"sync/atomic"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/layer"
	"maille/relay/packet"
	"maille/relay/track"
)

// Subscriber sends one track to one client. It selects a layer, rewrites sequence numbers, encrypts, and handles RTCP
// feedback.
type Subscriber struct {
	peer     *Peer
	down     Down
	nth      uint32 // creation order among the peer's subscriptions
	position int32  // index in Peer.awake

	section       *section   // guarded by Peer.mu, like the next two lines
	ssrc, rtxSSRC uint32     // the section's SSRCs
	wait          answerWait // delays sending until the client knows the section
	bound         atomic.Pointer[binding]

	sent, bytes      atomic.Uint64 // excluding retransmissions; bytes counts payload only
	*trafficCounters               // shared with the peer's other subscriptions of this kind

	mu         sync.Mutex // guards all below
	track      *track.Track
	tap        *track.Tap // nil until attached
	turn       *turnStart // nil without Down.Loudest
	out        forwarder
	filter     *audio.Filter  // nil without Down.Loudest
	active     *activeState   // nil while idle; access it through the state method
	demanded   relay.LayerSet // the layers last requested from the tap
	watched    relay.LayerSet // layers received only to detect loss; see forwarder.demand
	rtxSeq     uint16         // next RTX sequence number
	initialSeq uint16         // sequence number of the first media packet sent
	started    bool
	attached   bool // set when the subscription starts, or earlier for a Turn
	ended      bool
	awake      bool  // listed in Peer.awake
	delay      bool  // the playout-delay extension must still be sent
	silents    uint8 // silent packets sent, see Options.SilentPackets
	newest     int64 // highest extended sequence number sent
	key        int64 // extended sequence number at which the latest keyframe starts; 0 if there is none
	wokenAt    int64 // time of the latest packet or request
	report     ReceiverReport

	silentAt   int64 // when the next silent packet is due; 0 until the track can send
	allocation allocation

	countedPackets, countedBytes uint64 // sent and bytes at the last countTraffic
}

// binding holds the parameters negotiated with the client for this track.
type binding struct {
	pt, rtx  uint8 // rtx is 0 if RTX was not negotiated
	red      uint8 // RED payload type; 0 if the client does not accept RED
	ssrc     uint32
	rtxSSRC  uint32
	counters *counters // for ssrc and rtxSSRC
	ids      packet.ExtMap
	usable   bool        // the client accepts the codec
	formats  []sdp.Codec // all formats that the client accepts
}

func newSubscriber(p *Peer, d Down, t *track.Track) *Subscriber {
	s := &Subscriber{peer: p, down: d, track: t, out: newForwarder(d, p.engine.now()), nth: p.path.subscribed.Add(1)}
	s.rtxSeq = firstSeq()
	_, s.delay = p.options.Playout.value(d.Kind)
	s.allocation.class = d.Class
	s.turn = newTurnStart(d)
	s.trafficCounters = &p.traffic[d.Kind]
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
	if t, demand, watched := s.prepare(now); t != nil && s.down.shared {
		s.peer.shared.voices.follow(s.peer.shared)
	} else if t != nil {
		s.attach(t, demand, watched)
	}
}

// prepare marks the subscriber as started, and returns its track and layers. The track is nil if it is already attached
// or has ended.
func (s *Subscriber) prepare(now int64) (t *track.Track, demand, watched relay.LayerSet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.started || s.ended {
		return nil, 0, 0
	}
	s.started = true
	if s.turn != nil {
		s.turn.playableAt = s.peer.down.playableAt.Load()
	}
	s.wake(now)
	s.peer.shared.started(s, now)
	if s.attached {
		s.sendBacklog(now)
		return nil, 0, 0
	}
	s.attached = true
	s.joinRanking()
	t = s.track
	if e := t.Stats().Encodings; s.out.svc && e[1].Packets+e[2].Packets > 0 {
		s.out.simulcast(now)
	}
	s.out.live(t.Live(), now)
	s.demanded, s.watched = s.out.demand()
	return t, s.demanded, s.watched
}

func (s *Subscriber) attach(t *track.Track, demand, watched relay.LayerSet) {
	tap := t.AttachVia(s.peer.media.Queue(), s, demand) // closes s immediately if the track has ended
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

// refresh starts the client's video as soon as possible. It replays the current GOP of the requested layer if it can.
// Otherwise it replays a lower layer, which is sent until the requested layer's next keyframe arrives. Nothing is
// replayed if the client is already receiving video, or if the replay would congest its link. mu must not be held.
func (s *Subscriber) refresh() {
	now := s.peer.engine.now()
	var tap *track.Tap
	var spatial uint8
	var keyframe, shown bool
	locked(&s.mu, func() {
		s.wake(now)
		s.followShedding(now)
		s.out.live(s.track.Live(), now)
		if tap = s.tap; tap == nil {
			return
		}
		s.updateDemand()
		spatial, keyframe = s.out.keyframe(now)
		shown = s.out.spatial() >= 0
	})
	if keyframe && (shown || !s.replay(tap, spatial, now)) {
		tap.Keyframe(spatial)
	}
}

// replay sends the current GOP of the highest layer that the bandwidth allows. It reports whether that is the requested
// layer.
func (s *Subscriber) replay(tap *track.Tap, wanted uint8, now int64) bool {
	for layer := int(wanted); layer >= 0; layer-- {
		encoding := uint8(layer)
		smallest := layer == 0 || tap.Behind(encoding-1) == 0
		bytes := float64(tap.Behind(encoding))
		if bytes > smallReplay && s.peer.engine.shedding() || !s.peer.path.allowReplay(bytes, smallest, now) {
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

// offer prepares the selector for a keyframe of a lower layer than the requested one.
func (s *Subscriber) offer(layer uint8) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended && s.tap != nil && s.out.selector != nil {
		s.out.selector.Offer(layer)
		s.updateDemand()
	}
}

// updateDemand sends the required layers to the track if they have changed. The caller holds mu.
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

// updateTrack requests layers, keyframes and retransmissions from the track. The caller holds mu (lock order: mu, then
// the track's lock).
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

// tick runs the subscriber's timers, which must advance even while no packets arrive. The caller holds mu.
func (s *Subscriber) tick(now int64) {
	s.followShedding(now)
	s.out.live(relay.NoLayers, now)
	s.releaseIfIdle(now)
	s.sendBacklog(now)
	s.sendSilent(now)
	s.updateTrack(now)
}

// end stops sending; the section is freed by the peer.
func (s *Subscriber) end() {
	s.mu.Lock()
	tap := s.tap
	s.ended = true
	s.filter.Leave()
	s.closeBacklog()
	s.peer.shared.ended(s)
	s.sleep()
	s.mu.Unlock()
	if s.down.shared {
		s.peer.shared.voices.follow(s.peer.shared)
	}
	if tap != nil {
		tap.Detach()
	}
}

// Detach stops sending until Peer.Recode, so that the subscription outlasts its current track. It returns false if the
// subscription has not started or has ended.
func (s *Subscriber) Detach() bool {
	s.mu.Lock()
	var tap *track.Tap
	if s.started {
		tap, s.tap = s.tap, nil
	}
	s.mu.Unlock()
	return tap != nil && tap.Detach()
}

// Close is called by the track when it ends. The peer frees the section.
func (s *Subscriber) Close() { s.peer.do(func() { s.peer.down.unsubscribe(s.down.Sid, s) }) }

// Negotiated reports whether an offer/answer exchange has completed for the subscription.
func (s *Subscriber) Negotiated() bool { return s.bound.Load() != nil }

// Select limits the layers that are sent. Spatial layers range from 0 (the lowest resolution) to 2, and temporal layers
// from 0 to 3.
func (s *Subscriber) Select(maxSpatial, maxTemporal uint8) {
	s.change(func(w *layer.Want) { *w = clientRequest(maxSpatial, maxTemporal, w.Paused) })
}

// Pause pauses or resumes forwarding. The subscription keeps its section.
func (s *Subscriber) Pause(paused bool) {
	s.change(func(w *layer.Want) { w.Paused = paused })
}

func (s *Subscriber) change(f func(requested *layer.Want)) {
	s.peer.do(func() {
		locked(&s.mu, func() {
			now := s.peer.engine.now()
			s.wake(now)
			f(&s.out.requested)
			s.out.apply(now)
			if s.out.requested.Paused {
				s.filter.Leave()
				s.closeBacklog()
			}
		})
		s.refresh()
	})
}

// Report returns the number of packets sent, excluding retransmissions, and the client's latest receiver report.
func (s *Subscriber) Report() (sent uint64, last ReceiverReport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sent.Load(), s.report
}
