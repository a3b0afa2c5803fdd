package rtc

import (
	"errors"
	"fmt"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/layer"
	"maille/relay/track"
)

// ErrNotOffered means that a subscription's m-line does not list a codec, which the client may still support.
var ErrNotOffered = errors.New("rtc: codec not offered in this m-line")

// Variant is one codec of a published track.
type Variant struct {
	Track     *track.Track
	Declared  []float64 // see Down.Declared
	Simulcast bool      // see Down.Simulcast
}

// handover is the sink of the track that a subscription is changing to. It requests that track while the subscription
// still sends the old one, and replaces it at the first usable keyframe. It remains the sink afterwards. Its fields
// are guarded by Subscriber.mu.
type handover struct {
	Variant
	s        *Subscriber
	tap      *track.Tap      // nil until attached
	selector *layer.Selector // nil once the handover is complete or abandoned
	want     layer.Want      // last given to selector
	needs    relay.LayerSet  // last given to tap
}

// ChangeCodec switches a subscription to another codec of its track. Video that the client is receiving continues
// until the new codec has a keyframe, however long that takes. The errors are ErrNotOffered and those of Peer.Recode.
func (p *Peer) ChangeCodec(sid relay.TrackID, to Variant) error {
	var s *Subscriber
	locked(&p.mu, func() { s = p.down.subs[sid] })
	if s == nil {
		return fmt.Errorf("%w: %s is not subscribed", ErrRefused, sid)
	}
	mime, b := to.Track.Mime(), s.bound.Load()
	if row := formatOf(mime); row != nil && row.kind == relay.Video && !row.canReplace(s.down.Mime) {
		return fmt.Errorf("%w: %s", ErrNotOffered, mime)
	}
	var h *handover
	var shown bool
	locked(&s.mu, func() {
		s.out.abandonHandover()
		shown = s.out.video && s.tap != nil && !s.ended && s.out.spatial() >= 0
		if !shown {
			s.down.Declared = to.Declared
		} else if b != nil && indexOf(b.formats, mime) >= 0 && to.Track != s.track {
			h = s.startHandover(to)
		}
	})
	switch {
	case !shown || b == nil:
		return p.Recode(sid, mime, to.Track)
	case indexOf(b.formats, mime) < 0:
		return fmt.Errorf("%w: %s", ErrCodec, mime)
	case h != nil:
		h.attach()
	}
	return nil
}

// startHandover returns a handover that the caller must attach after it has released mu.
func (s *Subscriber) startHandover(to Variant) *handover {
	now := s.peer.engine.now()
	svc := codec.Of(to.Track.Mime()).Scalable() && !to.Simulcast
	h := &handover{Variant: to, s: s, want: s.out.want, selector: layer.New(svc, s.out.want, now)}
	h.selector.Live(to.Track.Live(), now)
	s.out.next = h
	s.wake(now)
	return h
}

func (h *handover) attach() {
	s := h.s
	tap := h.Track.AttachVia(s.peer.media.Queue(), h, relay.NoLayers)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.out.next != h {
		tap.Detach()
		return
	}
	h.tap = tap
	h.tick(s.peer.engine.now())
}

// tick requests the layers and the keyframe that the handover awaits. h may be nil. The caller holds mu.
func (h *handover) tick(now int64) {
	if h == nil || h.tap == nil {
		return
	}
	if want := h.s.out.want; want != h.want {
		h.want = want
		h.selector.Want(want, now)
	}
	h.selector.Tick(now)
	if needs := h.selector.Needs(); needs != h.needs {
		h.needs = needs
		h.tap.Want(needs)
	}
	if spatial, ok := h.selector.Keyframe(now); ok {
		h.tap.Keyframe(spatial)
	}
}

// abandonHandover ends a handover that is still waiting. The caller holds Subscriber.mu.
func (f *forwarder) abandonHandover() {
	h := f.next
	if h == nil {
		return
	}
	f.next, h.selector = nil, nil
	if h.tap != nil {
		h.tap.Detach()
	}
}

// Push runs on the client's queue, which withholds the old track's packets once its tap is detached.
func (h *handover) Push(p *relay.Packet) {
	if h.offer(p) {
		h.s.Push(p)
	}
}

// offer completes the handover if p starts a usable keyframe. It reports whether the subscription sends p's track.
func (h *handover) offer(p *relay.Packet) bool {
	s := h.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.out.next == h && h.tap != nil {
		verdict := h.selector.Packet(p)
		if verdict.Forward {
			h.complete(p)
		} else {
			h.tick(p.Arrived)
		}
	}
	return h.isCurrent()
}

// complete makes the subscription continue with the keyframe that p starts. The caller holds mu.
func (h *handover) complete(p *relay.Packet) {
	s := h.s
	bound := s.bound.Load()
	if bound == nil || s.tap == nil { // the subscription has lost its m-line, or awaits Peer.Recode
		s.out.abandonHandover()
		return
	}
	s.out.next, h.selector = nil, nil
	s.tap.Detach()
	s.tap, s.track, s.down.Declared, s.active = h.tap, h.Track, h.Declared, nil
	s.demanded, s.watched = h.needs, relay.NoLayers
	s.out.recode(h.Track.Mime(), p.Arrived)
	if h.Simulcast {
		s.out.simulcast(p.Arrived)
	}
	s.out.live(h.Track.Live(), p.Arrived)
	if s.out.selector != nil {
		s.out.selector.Offer(p.Spatial)
	}
	b := *bound
	b.choose(h.Track.Mime())
	s.bound.Store(&b)
}

// isCurrent reports whether the subscription sends the handover's track. The caller holds mu.
func (h *handover) isCurrent() bool { return h.tap != nil && h.s.tap == h.tap }

func (h *handover) current() bool {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	return h.isCurrent()
}

func (h *handover) Clock(c relay.Clock) {
	if h.current() {
		h.s.Clock(c)
	}
}

// Close ends the subscription only if it has changed to this track.
func (h *handover) Close() {
	locked(&h.s.mu, func() {
		if h.s.out.next == h {
			h.s.out.abandonHandover()
		}
	})
	if h.current() {
		h.s.Close()
	}
}

var _ track.StallSink = (*handover)(nil)

func (h *handover) Stalled(running relay.LayerSet, now int64) {
	if h.current() {
		h.s.Stalled(running, now)
	}
}

func (h *handover) Withdrawn(remaining relay.LayerSet, now int64) {
	if h.current() {
		h.s.Withdrawn(remaining, now)
	}
}
