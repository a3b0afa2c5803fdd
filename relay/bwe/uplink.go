package bwe

import "math"

const (
	// uplinkWindow is the time in nanoseconds over which the lowest delay is the queue.
	uplinkWindow = 100e6
	// A queue above uplinkFull nanoseconds is congestion, and one below uplinkEmpty is none. Both are
	// generous, because capture and encoding delay packets, too.
	uplinkFull, uplinkEmpty = 120e6, 50e6
	// The publisher's own congestion control has uplinkPatience nanoseconds to remove the queue, and
	// each limit has uplinkDrain.
	uplinkPatience, uplinkDrain = 400e6, 2500e6
	// Browsers react to a queue with 85% of the rate that arrived. That suffices unless audio takes
	// about the rest.
	uplinkAudioShare = 0.1
	// Video is limited to a share of its rate that falls by uplinkCut per second of queue, down to
	// uplinkDeepest: a deep cut makes the encoder drop a layer. Once the queue is gone the share is
	// uplinkSteady.
	uplinkCut, uplinkDeepest, uplinkSteady = 1.1, 0.65, 0.88
	// uplinkLeast in bytes per second keeps the lowest layer of a camera running.
	uplinkLeast = 10_000
	// The limit grows by uplinkGrowth per second, and ends after uplinkCalm nanoseconds without a
	// queue.
	uplinkGrowth, uplinkCalm = 0.04, 10e9
	// If uplinkCuts limits in a row leave the queue, other traffic causes it. Then there is no limit
	// for uplinkYield nanoseconds, after which that queue counts as the delay of the path.
	uplinkCuts, uplinkYield = 2, 30e9
	// A stream's timestamps need not continue in step with the clock after streamPause nanoseconds.
	streamPause = 1e9
)

// StreamDelay measures how late the packets of one RTP stream arrive. The zero value is ready to
// use.
type StreamDelay struct {
	base      minWindow
	arrived   int64
	timestamp uint32
	captured  int64 // nanoseconds since the first packet, by the timestamps
}

// Queue returns by how many nanoseconds a packet is later than the fastest recent one. It is not
// for retransmissions. clockRate is in Hz.
func (d *StreamDelay) Queue(now int64, timestamp, clockRate uint32) float64 {
	if d.arrived == 0 || now-d.arrived > streamPause {
		*d = StreamDelay{timestamp: timestamp}
	}
	d.captured += int64(int32(timestamp-d.timestamp)) * 1e9 / int64(max(clockRate, 1))
	d.arrived, d.timestamp = now, timestamp
	delay := now - d.captured
	return float64(delay - d.base.add(now, delay))
}

// Uplink detects a standing queue on the path from a publisher, and limits its video until the
// queue is gone.
//
// Chromium needs that help when audio has a network priority, as livekit-client sets it. It then
// counts audio in its estimate but gives the whole estimate to video and padding. On a slow path
// the queue stays full, the delay stops growing, and Chromium sees no reason to send less.
//
// The zero value is ready to use. It is not safe for concurrent use.
type Uplink struct {
	began        int64   // of the window
	bytes, audio float64 // in the window
	least        float64 // lowest delay in the window

	queue                float64
	fullSince            int64   // 0 without congestion
	fullBytes, fullAudio float64 // since then, or since the last cut

	limit    float64 // 0 if there is none
	capacity float64 // for video, at the first of the cuts
	cuts     int
	calm     int64 // since when there is no queue
	yieldEnd int64
}

// Packet counts a packet of size bytes with all headers. queue comes from StreamDelay, and is
// infinite for retransmissions and padding. Packet reports whether Queue and Limit were updated.
func (u *Uplink) Packet(now int64, size int, audio bool, queue float64) (updated bool) {
	if updated = now-u.began >= uplinkWindow; updated {
		if u.began != 0 && !math.IsInf(u.least, 1) {
			u.update(now)
		}
		u.began, u.bytes, u.audio, u.least = now, 0, 0, math.Inf(1)
	}
	u.bytes += float64(size)
	if audio {
		u.audio += float64(size)
	}
	u.least = min(u.least, queue)
	return updated
}

func (u *Uplink) update(now int64) {
	u.queue = u.least
	switch {
	case u.queue > uplinkFull:
		u.congested(now)
	case u.queue > uplinkEmpty:
		u.fullSince, u.calm = 0, now
	case u.limit == 0 || now-u.calm > uplinkCalm:
		u.fullSince, u.limit, u.cuts = 0, 0, 0
	default:
		u.fullSince, u.cuts = 0, 0
		u.limit = max(u.limit*(1+uplinkGrowth*uplinkWindow/1e9), uplinkSteady*u.capacity)
	}
}

func (u *Uplink) congested(now int64) {
	u.calm = now
	if u.fullSince == 0 {
		u.fullSince, u.fullBytes, u.fullAudio = now, 0, 0
		return
	}
	u.fullBytes += u.bytes
	u.fullAudio += u.audio
	lasted := float64(now - u.fullSince)
	if lasted < uplinkPatience || u.cuts > 0 && lasted < uplinkDrain {
		return
	}
	u.fullSince = 0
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
	u.limit = max(max(1-uplinkCut*u.queue/1e9, uplinkDeepest)*video, uplinkLeast)
}

// Queue returns the delay by the queue on the path in nanoseconds, 0 unless it is congested.
func (u *Uplink) Queue() int64 {
	if u.queue <= uplinkFull {
		return 0
	}
	return int64(u.queue)
}

// Limit returns the highest rate for the publisher's video in bytes per second, 0 if there is none.
func (u *Uplink) Limit() float64 { return u.limit }
