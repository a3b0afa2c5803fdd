package bwe

import "math"

const (
	// The queueing delay is the minimum delay within a window of uplinkWindow nanoseconds.
	uplinkWindow = 100e6
	// The uplink is congested if the queueing delay exceeds uplinkFull nanoseconds, and clear if it is below
	// uplinkEmpty. Both thresholds are generous, because capture and encoding also delay packets.
	uplinkFull, uplinkEmpty = 120e6, 50e6
	// The publisher's own congestion control is given uplinkGrace nanoseconds to drain the queue. After that, each new
	// limit is given uplinkDrain nanoseconds to take effect.
	uplinkGrace, uplinkDrain = 400e6, 2500e6
	// Video is limited only if audio makes up at least uplinkAudioShare of the traffic. Browsers react to queueing by
	// reducing their rate to 85% of the receive rate, which drains the queue unless audio uses most of the remaining
	// 15%.
	uplinkAudioShare = 0.1
	// Video is limited to a fraction of its current rate. The fraction falls by uplinkCut per second of queueing delay,
	// but not below uplinkMinShare, because a larger reduction makes the encoder drop a layer. Once the queue has
	// drained, the fraction is uplinkSteady.
	uplinkCut, uplinkMinShare, uplinkSteady = 1.1, 0.65, 0.88
	// uplinkMinRate, in bytes per second, is enough to keep a camera's lowest layer running.
	uplinkMinRate = 10_000
	// The limit grows by the fraction uplinkGrowth per second, until the congestion ends; see relief.
	uplinkGrowth = 0.04
	// If the queue persists after uplinkCuts consecutive rate reductions, it is attributed to cross traffic. No limit
	// is then applied for uplinkYield nanoseconds, after which that queue counts as part of the path's base delay.
	uplinkCuts, uplinkYield = 2, 30e9
	// The onset of congestion lasts uplinkOnset nanoseconds, long enough for a browser to react to the growing delay.
	// Another onset requires uplinkCalm nanoseconds without congestion.
	uplinkOnset, uplinkCalm = 1500e6, 3000e6
	// After a pause of streamPause nanoseconds, a stream's RTP timestamps may no longer match the elapsed time.
	streamPause = 1e9
)

// StreamDelay measures how late the packets of one RTP stream arrive. The zero value is ready to
// use.
type StreamDelay struct {
	base      minWindow
	arrived   int64
	timestamp uint32
	captured  int64 // nanoseconds since the first packet, according to the RTP timestamps
}

// Queue returns how much longer a packet took to arrive than the fastest recent packet, in nanoseconds. It must not be
// called for retransmissions. clockRate is in Hz.
func (d *StreamDelay) Queue(now int64, timestamp, clockRate uint32) float64 {
	if d.arrived == 0 || now-d.arrived > streamPause {
		*d = StreamDelay{timestamp: timestamp}
	}
	d.captured += int64(int32(timestamp-d.timestamp)) * 1e9 / int64(max(clockRate, 1))
	d.arrived, d.timestamp = now, timestamp
	delay := now - d.captured
	return float64(delay - d.base.add(now, delay))
}

// Uplink detects a standing queue on the path from a publisher and limits the publisher's video until the queue drains.
//
// Chromium needs this when audio has a network priority, which livekit-client sets. Chromium then includes audio in its
// estimate but allocates the whole estimate to video and padding. On a slow path the queue stays full and the delay
// stops growing, so Chromium sees no reason to slow down.
//
// The zero value is ready to use. It is not safe for concurrent use.
type Uplink struct {
	windowStart  int64   // start of the current window
	bytes, audio float64 // total and audio bytes in the window
	minDelay     float64 // minimum delay in the window

	queue                float64
	fullSince            int64   // start of the congestion; 0 if there is none
	fullBytes, fullAudio float64 // bytes since the congestion started or since the last rate reduction
	onsetEnd, calmAt     int64   // see uplinkOnset and uplinkCalm

	limit      float64 // 0 if unlimited
	capacity   float64 // video rate at the time of the first rate reduction
	cuts       int
	lastQueued int64 // when a queue was last seen
	yieldEnd   int64
	relief     relief
}

// Packet records a packet of size bytes, including all headers. queue comes from StreamDelay and SendDelay, and must
// be infinite for retransmissions and padding. Packet reports whether Queue and Limit were updated.
func (u *Uplink) Packet(now int64, size int, audio bool, queue float64) (updated bool) {
	if updated = now-u.windowStart >= uplinkWindow; updated {
		if u.windowStart != 0 && !math.IsInf(u.minDelay, 1) {
			u.update(now)
		}
		u.windowStart, u.bytes, u.audio, u.minDelay = now, 0, 0, math.Inf(1)
	}
	u.bytes += float64(size)
	if audio {
		u.audio += float64(size)
	}
	u.minDelay = min(u.minDelay, queue)
	return updated
}

func (u *Uplink) update(now int64) {
	u.queue = u.minDelay
	switch {
	case u.queue > uplinkFull:
		u.congested(now)
	case u.queue > uplinkEmpty:
		u.fullSince, u.lastQueued = 0, now
	case u.limit == 0:
		u.fullSince = 0
	default:
		u.fullSince, u.cuts = 0, 0
		u.limit = max(u.limit*(1+uplinkGrowth*uplinkWindow/1e9), uplinkSteady*u.capacity)
	}
	if u.relief.ended(u.bytes/float64(now-u.windowStart)*1e9, now-u.lastQueued) {
		u.limit, u.cuts = 0, 0
	}
}

func (u *Uplink) congested(now int64) {
	if now >= u.calmAt {
		u.onsetEnd = now + uplinkOnset
	}
	u.lastQueued, u.calmAt = now, now+uplinkCalm
	if u.fullSince == 0 {
		u.fullSince, u.fullBytes, u.fullAudio = now, 0, 0
		return
	}
	u.fullBytes += u.bytes
	u.fullAudio += u.audio
	lasted := float64(now - u.fullSince)
	if lasted < uplinkGrace || u.cuts > 0 && lasted < uplinkDrain {
		return
	}
	u.fullSince = 0
	u.relief.full(u.fullBytes / lasted * 1e9)
	if now < u.yieldEnd || u.fullAudio < uplinkAudioShare*u.fullBytes {
		return
	}
	if u.cuts == uplinkCuts {
		u.limit, u.cuts, u.yieldEnd = 0, 0, now+uplinkYield
		return
	}
	video := (u.fullBytes - u.fullAudio) / lasted * 1e9
	if u.cuts++; u.cuts == 1 {
		u.capacity = video
	}
	u.limit = max(max(1-uplinkCut*u.queue/1e9, uplinkMinShare)*video, uplinkMinRate)
}

// Queue returns the queueing delay in nanoseconds, or 0 if the path is not congested.
func (u *Uplink) Queue() int64 {
	if u.queue <= uplinkFull {
		return 0
	}
	return int64(u.queue)
}

// Onset reports whether the path has only just become congested.
func (u *Uplink) Onset(now int64) bool { return now < u.onsetEnd }

// Limit returns the rate limit for the publisher's video in bytes per second, or 0 if there is none.
func (u *Uplink) Limit() float64 { return u.limit }
