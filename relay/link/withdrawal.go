package link

import (
	"sync/atomic"
	"time"

	"maille/relay"
)

// withdrawal sheds spatial layers without freezing their subscribers, who need a round trip to request a lower layer and
// its keyframe. The peer is notified first, and the layers are sent until that keyframe is.
type withdrawal struct {
	layers      atomic.Uint32 // the relay.LayerSet that is shed, but still sent
	deadline    atomic.Int64  // when those layers stop even without a keyframe
	noticeUntil atomic.Int64
}

const (
	// withdrawalTimeout is added to the link's RTT. It covers the publisher's round trip and encoder.
	withdrawalTimeout = int64(500 * time.Millisecond)
	// Notices continue for noticeTime after the deadline, because older peers only act on them once the layer is silent.
	noticeTime = int64(time.Second)
)

// withdraw starts to shed a spatial layer.
func (o *outStream) withdraw(layers relay.LayerSet, now int64) {
	w, deadline := &o.withdrawal, now+int64(o.s.RTT())+withdrawalTimeout
	w.deadline.Store(deadline)
	w.noticeUntil.Store(deadline + noticeTime)
	w.layers.Or(uint32(layers))
	o.shedLayers.Or(uint32(layers))
}

// advanceWithdrawal is called with the first packet of each frame while layers are shed.
func (o *outStream) advanceWithdrawal(p *relay.Packet, shed relay.LayerSet, now int64) {
	w := &o.withdrawal
	if p.Spatial == 0 && now < w.noticeUntil.Load() {
		o.Withdrawn(o.track.Live(), now)
	}
	replaced := p.Keyframe && (relay.LayerSet(o.layers.Load())&^shed).Has(p.Spatial, p.Temporal)
	if w.layers.Load() != 0 && (replaced || now >= w.deadline.Load()) {
		o.dropQueued(relay.LayerSet(w.layers.Swap(0)) & shed) // they would delay the keyframe
	}
}
