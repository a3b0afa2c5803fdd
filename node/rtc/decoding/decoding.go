// Package decoding infers from a client's RTCP feedback that it receives a video but cannot decode it. It does no I/O.
//
// A libwebrtc receiver requests a keyframe about every 200 ms until it has decoded one. A working decoder then makes no
// request for 3 s, even if all later packets are lost. Requests that continue after the client has acknowledged whole
// keyframes therefore mean that its decoder fails, or that it lacks the key of an encrypted track. The caller must rule
// out the latter. Packet loss proves nothing, because a keyframe counts only if all its packets were acknowledged.
package decoding

import (
	"cmp"
	"time"
)

const (
	// failureLimit is how many whole keyframes must be in vain. A client may discard one that arrives before it has
	// applied the SDP.
	failureLimit = 2
	// failureDuration is how long the requests must continue after the first failure. It leaves 1.5 s of a 3 s budget
	// to start another codec.
	failureDuration = int64(time.Second)
	// quietDuration without a request shows that the client has decoded a keyframe. It is ten times the request
	// interval, and less than the 3 s after which a working decoder reacts to loss.
	quietDuration = int64(2 * time.Second)
	// ackDelay is the time after which a packet is certain to be known to Acks. Packets are written in batches.
	ackDelay = int64(50 * time.Millisecond)
	// remembered keyframes cover a round trip of more than a second, at one keyframe per 500 ms.
	remembered = 4
)

// Packet describes an RTP packet of the video's own stream, which excludes RTX.
type Packet struct {
	Seq          uint16
	TransportSeq uint16 // transport-wide sequence number
	StartsKey    bool   // the first packet of a keyframe
	Marker       bool   // the last packet of a frame
}

// Acks is the client's transport-cc feedback.
type Acks interface {
	// Unacknowledged reports whether a packet was sent and has not been reported as received.
	Unacknowledged(transportSeq uint16) bool
}

// keyframe was sent without a gap in its sequence numbers.
type keyframe struct {
	first, last uint16 // transport-wide sequence numbers, which may include packets of other streams
	sentAt      int64  // 0 for an unused entry
}

func (k keyframe) arrived(acks Acks, now int64) bool {
	if k.sentAt == 0 || now-k.sentAt < ackDelay {
		return false
	}
	for seq := k.first; seq != k.last+1; seq++ {
		if acks.Unacknowledged(seq) {
			return false
		}
	}
	return true
}

// Check judges one video from its first packet. Times are in nanoseconds, and positive. The zero value is ready to use.
// It is not safe for concurrent use.
type Check struct {
	sending   bool   // a keyframe has started, and has no gap so far
	first     uint16 // its first transport-wide sequence number
	next      uint16 // its next RTP sequence number
	keyframes [remembered]keyframe
	count     int // keyframes sent so far

	quietSince   int64 // the first keyframe or the latest request; 0 before that keyframe
	failures     int
	firstFailure int64
}

// Sent records a packet.
func (c *Check) Sent(p Packet, now int64) {
	switch {
	case p.StartsKey:
		c.sending, c.first, c.quietSince = true, p.TransportSeq, cmp.Or(c.quietSince, now)
	case p.Seq != c.next:
		c.sending = false // a packet was lost before it reached this node
	}
	c.next = p.Seq + 1
	if c.sending && p.Marker {
		c.keyframes[c.count%remembered] = keyframe{c.first, p.TransportSeq, now}
		c.sending, c.count = false, c.count+1
	}
}

// Requested records a keyframe request, and reports whether the client cannot decode the video.
func (c *Check) Requested(acks Acks, now int64) (undecodable bool) {
	if c.quietSince == 0 {
		return false
	}
	c.quietSince = now
	failed := false
	for i, k := range c.keyframes {
		if k.arrived(acks, now) {
			failed, c.keyframes[i] = true, keyframe{}
		}
	}
	if failed {
		if c.failures == 0 {
			c.firstFailure = now
		}
		c.failures++
	}
	return c.failures >= failureLimit && now-c.firstFailure >= failureDuration
}

// Passed reports whether the client has decoded the video. Later requests must not be held against the codec: a phone
// loses its decoder while the app is in the background. silent is true while the client sends no feedback at all.
func (c *Check) Passed(silent bool, now int64) bool {
	if silent && c.quietSince != 0 {
		c.quietSince = now
	}
	return c.quietSince != 0 && now-c.quietSince >= quietDuration
}
