package link

import (
	"time"

	"maille/relay"
	"maille/relay/link/path"
	"maille/relay/wire"
)

// windowProbe fills QUIC's congestion window with padding, because only a full window grows. Growing it with a restored
// layer instead would freeze the video that waits behind that layer. It is accessed only by the maintain goroutine.
type windowProbe struct {
	active  bool
	backlog backlog
}

const (
	// paddingInterval is how often padding is sent. It also limits how much of the window one burst takes from media.
	paddingInterval = 5 * time.Millisecond
	// maxPaddingBurst is in datagrams, and leaves the rest of the queue to audio and feedback.
	maxPaddingBurst = framesQueueSize / 4
	// maxPaddingRate is in bytes per second. It cannot fill the window of a link that carries much more than that.
	maxPaddingRate = float64(maxPaddingBurst * smallDatagram * (time.Second / paddingInterval))
)

// probeWindow sends padding if nothing else is waiting. It returns the time at which it should be called again.
func (s *Session) probeWindow(now int64) (next int64) {
	p, frames := &s.shedding.probe, s.shedding.frames
	if !p.active {
		return relay.Never
	}
	window := frames.poll(&p.backlog, now)
	if p.backlog.waiting == 0 && !s.queue.waiting() {
		for range min(1+int(window.Rate()*paddingInterval.Seconds()/smallPacket), maxPaddingBurst-len(frames.queue)) {
			bundle := wire.NewBundle(newDatagram(), wire.TypeMedia, smallDatagram)
			bundle.Pad(smallDatagram)
			s.counters.sent.datagrams.Add(1)
			s.counters.sent.bytes.Add(smallDatagram)
			frames.trySend(bundle.Seal(s.sent.NoteSent(smallDatagram+path.Overhead, false, now)))
		}
	}
	return now + int64(paddingInterval)
}
