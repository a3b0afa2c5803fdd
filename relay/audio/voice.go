package audio

import "sync/atomic"

const (
	second = int64(1e9)        // in nanoseconds
	dB     = second / fadeRate // time for the loudness to decay by one decibel
)

// Voice is one track in a ranking. Only one goroutine at a time may call Hear and Passing.
type Voice struct {
	ranking *Ranking
	owner   string
	relayed bool // relayed by another node, which forwards only the loudest voices

	last         int64 // when the last packet arrived
	lastLoudness int64 // loudness of the last packet
	peak         int64 // same as fadesAt, but without steadyPenalty
	varied       int64 // when the loudness last varied like speech
	tentative    bool  // fadesAt is based on a single packet

	// fadesAt is the time at which the peak loudness will have decayed to zero. All voices decay at the same rate, so
	// the voice with the later fadesAt is always the louder one.
	fadesAt atomic.Int64
	spoke   atomic.Int64 // when speech was last detected
	heard   atomic.Int64 // when the level was last above floor
	hasSlot atomic.Bool
	until   atomic.Int64 // after losing its slot, the voice is forwarded until this time

	since int64 // when the voice gained its slot; guarded by ranking.mu
}

// Hear records the level of one packet, in -dBov (0 is loudest, 127 is silence), and reports whether the packet should
// be forwarded.
func (v *Voice) Hear(now int64, level uint8) bool {
	r := v.ranking
	if r.limit.Load() == 0 {
		return true
	}
	loud := max(floor-max(int64(level), ceiling), 0)
	bid := v.observe(now, loud)
	if loud > 0 && !v.hasSlot.Load() && r.admits(bid) && r.enter(v, bid) {
		// Treat this single packet as the voice's peak loudness until the next one arrives.
		v.tentative = true
		v.fadesAt.Store(max(v.fadesAt.Load(), now+loud*dB))
	}
	return v.Passing(now)
}

// Passing reports whether the voice is currently being forwarded. It is used for late packets and packets without a
// level.
func (v *Voice) Passing(now int64) bool {
	r := v.ranking
	if r.limit.Load() == 0 {
		return true
	}
	if v.hasSlot.Load() {
		if !v.expired(now) {
			return true
		}
		r.leave(v)
	}
	return now < v.until.Load()
}

// Leave frees the voice's slot.
func (v *Voice) Leave() { v.ranking.leave(v) }

// expired reports whether the voice has been silent for so long that any other voice can take its slot.
func (v *Voice) expired(now int64) bool { return now-v.heard.Load() > silenceTimeout }

// bid is a voice's request for a slot in the ranking, based on its newest packet.
type bid struct {
	now     int64
	fadesAt int64 // like Voice.fadesAt, but computed from the last two packets
	speaks  bool
}

// observe records the loudness of a packet, in decibels above floor, and returns the resulting bid.
func (v *Voice) observe(now, loud int64) bid {
	if now-v.last > silenceTimeout {
		v.lastLoudness, v.peak, v.varied = 0, 0, now
		if v.relayed {
			v.lastLoudness = loud // the upstream node has already waited for a second packet
		}
	}
	v.last = now
	if loud > 0 {
		v.heard.Store(now)
	}
	lasting := min(loud, v.lastLoudness)
	v.lastLoudness = loud

	off := now + loud*dB - max(v.peak, now)
	if loud == 0 || off >= variation*dB || off <= -variation*dB {
		v.varied = now
	}
	v.peak = max(v.peak, now+lasting*dB)
	steady := now-v.varied > steadyTimeout
	if steady {
		lasting = max(lasting-steadyPenalty, 0)
	}

	b := bid{now: now, fadesAt: now + lasting*dB, speaks: loud >= speech && !steady}
	if b.speaks {
		v.spoke.Store(now)
	}
	if steady || v.tentative || b.fadesAt > v.fadesAt.Load() {
		v.fadesAt.Store(b.fadesAt)
	}
	v.tentative = false
	return b
}
