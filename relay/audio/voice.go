package audio

import (
	"sync/atomic"
	"unique"
)

const (
	second = int64(1e9)        // in nanoseconds
	dB     = second / fadeRate // time for the loudness to decay by one decibel
)

// Voice measures the loudness of one track, once for all the rankings that it competes in. Only one goroutine at a time
// may call Hear.
type Voice struct {
	shortlist *Ranking
	owner     unique.Handle[string]
	relayed   bool // relayed by another node, which has a shortlist of its own

	last         int64 // when the last packet arrived
	lastLoudness int64 // loudness of the last packet
	peak         int64 // same as fadesAt, but without steadyPenalty
	varied       int64 // when the loudness last varied like speech

	// fadesAt is the time at which the peak loudness will have decayed to zero. All voices decay at the same rate, so
	// the voice with the later fadesAt is always the louder one.
	fadesAt atomic.Int64
	bid     atomic.Int64 // like fadesAt, but computed from the last two packets only
	spoke   atomic.Int64 // when speech was last detected
}

// loudness converts a level in -dBov to decibels above floor.
func loudness(level uint8) int64 { return max(floor-max(int64(level), ceiling), 0) }

// Hear records the level of one packet, in -dBov (0 is loudest, 127 is silence), and reports whether the packet is
// shortlisted.
func (v *Voice) Hear(now int64, level uint8) bool {
	v.observe(now, loudness(level))
	return v.shortlist.offer(v, now, loudness(level))
}

// Passing reports whether the voice is currently shortlisted. It is used for late packets and packets without a level.
func (v *Voice) Passing(now int64) bool { return v.shortlist.offer(v, now, 0) }

// Leave frees the voice's slot in the shortlist.
func (v *Voice) Leave() { v.shortlist.leave(v) }

// observe records the loudness of a packet, in decibels above floor.
func (v *Voice) observe(now, loud int64) {
	if now-v.last > silenceTimeout {
		v.lastLoudness, v.peak, v.varied = 0, 0, now
		if v.relayed {
			v.lastLoudness = loud // the upstream node has already waited for a second packet
		}
	}
	v.last = now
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

	if loud >= speech && !steady {
		v.spoke.Store(now)
	}
	bid := now + lasting*dB
	v.bid.Store(bid)
	if steady || bid > v.fadesAt.Load() {
		v.fadesAt.Store(bid)
	}
}
