package rtc

import "time"

const (
	// windowQueueDelay is how long reliable data may queue on the way to a client. The client's audio and the next chat
	// message wait in the same queue, which SCTP's own congestion control would fill until it overflows.
	windowQueueDelay = 50 * time.Millisecond
	// The window is measured in bytes. Its minimum is several packets, so that SCTP detects a loss without a timeout.
	// Its maximum allows two senders' full rate at an RTT of 200 ms.
	minWindowSize, initialWindowSize, maxWindowSize = 8 << 10, 16 << 10, 512 << 10
)

// sendWindow limits the unacknowledged bytes on a client's reliable channel to what the path delivers in one round trip
// plus a short queue. While no queue builds up, that exceeds the current window, which therefore grows.
type sendWindow struct {
	size         int // 0 before the first measurement
	measuredAt   int64
	acknowledged uint64 // total at measuredAt
}

func (w *sendWindow) limit() int {
	if w.size == 0 {
		return initialWindowSize
	}
	return w.size
}

// measure is called while the window limits the sender, with the total of the acknowledged bytes.
func (w *sendWindow) measure(now int64, acknowledged uint64, minRTT time.Duration) {
	horizon, elapsed := minRTT+minRTT/4+windowQueueDelay, time.Duration(now-w.measuredAt)
	if elapsed < horizon {
		return
	}
	size := int(float64(acknowledged-min(acknowledged, w.acknowledged)) * horizon.Seconds() / elapsed.Seconds())
	// The sender may have been idle for part of the time.
	w.size = min(max(size, w.limit()*3/4, minWindowSize), maxWindowSize)
	w.measuredAt, w.acknowledged = now, acknowledged
}
