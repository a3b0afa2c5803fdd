package rtpio

import (
	"encoding/binary"
	"time"

	"maille/relay/packet"
	"maille/relay/twcc"
)

// A publisher's congestion control runs on transport-cc feedback. While the uplink is steady, a report only confirms
// what the client already assumes, so reports are sent less often. The node sees loss, queueing and new streams before
// the client can, and then returns to the short interval.
const (
	// feedbackInterval is the shortest interval that libwebrtc uses as a receiver.
	feedbackInterval = Regular
	// steadyFeedbackInterval stays below libwebrtc's longest, which is 250 ms.
	steadyFeedbackInterval = int64(200 * time.Millisecond)
	// steadyFeedbackPackets limits the packets that wait for steadyFeedbackInterval, so that a keyframe does not fill
	// the client's congestion window.
	steadyFeedbackPackets = 40
	// unsteadyDuration is how long the short interval lasts. It covers a browser's probes and its recovery after loss.
	unsteadyDuration = int64(10 * time.Second)
	// streamPause is the silence after which a stream counts as new. It is longer than the 400 ms between the packets
	// of Opus DTX. Retransmissions and probes have a stream of their own, so they count too.
	streamPause = int64(time.Second)
)

// HurryFeedback makes transport-cc feedback frequent, because the client's uplink or its traffic is changing.
func (c *Client) HurryFeedback(now int64) {
	c.unsteadyUntil.Store(now + unsteadyDuration)
	if c.ccID.Load() != 0 {
		c.job.RunAt(now)
	}
}

// FeedbackHurried reports whether HurryFeedback is still in effect.
func (c *Client) FeedbackHurried(now int64) bool { return now < c.unsteadyUntil.Load() }

// recordArrival records a packet's arrival for transport-cc feedback. silence is the time since the stream's previous
// packet. The caller must hold mu.
func (c *Client) recordArrival(header []byte, silence, now int64) {
	id := uint8(c.ccID.Load())
	if id == 0 {
		return
	}
	seq := packet.Element(header, id)
	if len(seq) < 2 {
		return
	}
	if c.arrivals == nil {
		c.arrivals = new(twcc.Recorder)
	}
	c.lastSSRC = binary.BigEndian.Uint32(header[8:])
	inOrder := c.arrivals.Arrived(binary.BigEndian.Uint16(seq), now)
	switch pending := c.arrivals.Pending(); {
	case !inOrder || silence > streamPause:
		c.HurryFeedback(now)
	case c.FeedbackHurried(now) || pending >= steadyFeedbackPackets:
		c.job.RunAt(now)
	case pending == 1:
		c.job.RunAt(now + steadyFeedbackInterval - feedbackInterval) // the job's grid adds the rest
	}
}

// sendFeedback reports the pending arrivals. The caller must hold mu.
func (c *Client) sendFeedback() {
	for c.arrivals != nil && c.arrivals.Pending() > 0 {
		const transportFeedback, messageType = 0x8f, 205
		b := append(c.scratch[:0], transportFeedback, messageType, 0, 0)
		b = binary.BigEndian.AppendUint32(b, c.ssrc)
		b = binary.BigEndian.AppendUint32(b, c.lastSSRC)
		c.arrivals.OmitLosses = c.omitLosses.Load()
		c.sendControl(c.arrivals.Append(b))
	}
}
