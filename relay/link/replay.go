package link

import (
	"math"
	"sync/atomic"
	"time"

	"maille/relay"
)

// When a peer starts watching a spatial layer, the current group of pictures (GOP) is replayed to it. Its subscribers
// then see video immediately, and the publisher does not have to send a keyframe. Replays must not delay live packets,
// especially those of other rooms, so they have a byte budget. When the budget is exhausted, a keyframe is requested
// instead.
const (
	// minReplayInterval is the minimum time between two replays of the same encoding.
	minReplayInterval = int64(500 * time.Millisecond)
	// Replays to a peer may use replayShare of the bytes that the link sends, but at least minReplayRate and at most
	// maxReplayRate bytes per second. A burst is half a second of that, and at least two maximum-size GOPs.
	minReplayRate, maxReplayRate = 1 << 20, 16 << 20
	// If the link is rate limited, replays may use replayShare of the rate, and a burst may not exceed what the link
	// sends in replayBurstTime.
	replayShare     = 0.1
	replayBurstTime = 100 * time.Millisecond
	// During a replay, the link sends at most replayOverDemand times the peer's demand plus replayRateAboveDemand bytes
	// per second, because the congestion window may allow a higher rate than the path has ever carried.
	replayRateAboveDemand = 1 << 20
	replayOverDemand      = 1.25
	// maxReplayWait is how long replayed packets may wait in the queue.
	maxReplayWait = int64(time.Second)
	// A keyframe request that arrives within one round trip plus keyframeRequestSlack of a replay may have been sent
	// before the peer received the replay.
	keyframeRequestSlack = int64(100 * time.Millisecond)
)

// replays holds a stream's replay state. It is accessed first by the goroutine that opens the stream and then only by
// the control reader, except for active, which is read for every packet.
type replays struct {
	attemptedAt [relay.MaxSpatial]int64 // when a replay of the encoding was last considered
	sentAt      [relay.MaxSpatial]int64 // when the encoding was last replayed
	// active holds a bit for each encoding that is being replayed.
	active atomic.Uint32
}

// setLayers changes the layers that are sent. It replays the current GOP of each encoding that the peer was not already
// watching.
func (o *outStream) setLayers(layers relay.LayerSet) {
	tap := o.tap.Load()
	if o.track.Kind() != relay.Video {
		o.layers.Store(uint32(layers))
		tap.Want(layers)
		return
	}
	observed := relay.NoLayers
	if layers != relay.NoLayers {
		observed = relay.AllLayers // observe every layer, so that omitted packets can be identified by sequence number
	}
	tap.Observe(observed)
	old, now := relay.LayerSet(o.layers.Load()), relay.Now()
	if layers&^old != 0 {
		defer o.keyframes.forget()
	}
	var groups, refused [relay.MaxSpatial]bool
	active := uint32(0)
	for enc := range uint8(relay.MaxSpatial) {
		if !layers.HasSpatial(enc) || old.HasSpatial(enc) || o.isShed(enc) {
			continue
		}
		if groups[enc] = o.startReplay(enc, now); groups[enc] {
			active |= 1 << enc
		}
		refused[enc] = !groups[enc]
	}
	o.replays.active.Store(active)
	pushed := tap.Begin(layers, groups, func() { o.layers.Store(uint32(layers)) })
	o.replays.active.Store(0)
	for enc := range uint8(relay.MaxSpatial) {
		if pushed[enc] {
			o.replays.sentAt[enc] = now
		}
		if refused[enc] {
			tap.Keyframe(enc)
		}
	}
}

// isActive reports whether the encoding is being replayed.
func (r *replays) isActive(encoding uint8) bool { return r.active.Load()>>encoding&1 != 0 }

// startReplay reports whether an encoding may be replayed now, and charges the replay to the peer's budget.
func (o *outStream) startReplay(enc uint8, now int64) bool {
	r := &o.replays
	if r.attemptedAt[enc] != 0 && now-r.attemptedAt[enc] < minReplayInterval {
		return false
	}
	r.attemptedAt[enc] = now
	return o.s.spendReplayAttempt(now) && o.s.spendReplay(o.tap.Load().Behind(enc), now)
}

// spendReplay reports whether n bytes may be replayed to the peer now, and if so deducts them from the budget.
func (s *Session) spendReplay(n int, now int64) bool {
	rate := min(max(replayShare*float64(s.rates.sentBytes.perSecond.Load()), minReplayRate), maxReplayRate)
	burst := rate / 2
	if limit := s.sent.RateCap(); limit > 0 {
		rate, burst = replayShare*limit, min(limit*replayBurstTime.Seconds(), burst)
	}
	s.budget.Lock()
	defer s.budget.Unlock()
	replays := &s.budget.replays
	replays.Set(rate, burst, now)
	if replays.Room(now) < float64(n) {
		return false
	}
	replays.Take(n, now)
	return true
}

// replayPace returns how many bytes per second the link may send during a replay.
func (b *bundler) replayPace() float64 {
	return replayOverDemand*math.Float64frombits(b.s.counters.demand.Load()) + replayRateAboveDemand
}
