package delivery

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	roompb "maille/proto/room"
)

// ResendTiming describes when a client resends its packets after a ReconnectResponse.
type ResendTiming struct {
	// delay is how long the client sends nothing. The first packet after it starts the resend, or is a retransmission
	// just ahead of it.
	delay time.Duration
	// window is how long after delay a resend normally arrives. A later packet may instead have been sent after the
	// attempt failed.
	window time.Duration
	// grace is how long after the first packet of a resend a gap can still close.
	grace time.Duration
}

var (
	// ResendAfterPause is for a client that waits for 2 s. The window allows for its round trip.
	ResendAfterPause = ResendTiming{
		delay: 1900 * time.Millisecond, window: 500 * time.Millisecond, grace: 300 * time.Millisecond,
	}
	// ResendAfterRestart is for a client that waits only for its ICE restart and DTLS handshake, which take about five
	// round trips. A retransmission on the old path can precede the resend by most of that time.
	ResendAfterRestart = ResendTiming{window: 1500 * time.Millisecond, grace: time.Second}
)

const (
	// reorderTimeout limits the wait for a resend, and for a resume by a client whose socket still seems open. It covers
	// livekit-client's longest pause before its fourth attempt.
	reorderTimeout = 4 * time.Second
	// reorderBytes and reorderPackets limit the packets that wait. They allow for a minute of chat.
	reorderBytes   = 256 << 10
	reorderPackets = 1024
)

// Reorder holds back a client's packets while it may still resend earlier ones. livekit-client defers packets during
// each attempt to resume, but not between attempts, so later packets can overtake them. After a takeover, earlier packets
// can also be in transit from the previous node. The zero value holds nothing back.
type Reorder struct {
	interrupted        bool
	resent             bool // a packet arrived within the timing's window
	timing             ResendTiming
	resendAt, deadline time.Time
	packets            []Entry // sorted by sequence number
	bytes              int
}

// Interrupted records that the client has no socket. Gaps stay open until it resumes.
func (r *Reorder) Interrupted() { r.interrupted = true }

// Resumed records that the client has been told what to resend.
func (r *Reorder) Resumed(now time.Time, timing ResendTiming) {
	r.interrupted, r.resent, r.timing = false, false, timing
	r.resendAt, r.deadline = now.Add(timing.delay), now.Add(reorderTimeout)
}

// Suspect records a gap that may come from an attempt to resume which this node has not seen.
func (r *Reorder) Suspect(now time.Time) {
	if len(r.packets) == 0 && !now.Before(r.deadline) {
		r.AwaitResume(now)
	}
}

// AwaitResume holds back out-of-order packets for reorderTimeout, because the client may have lost its signalling
// connection unnoticed. It resends the missing packets only after its next resume.
func (r *Reorder) AwaitResume(now time.Time) {
	r.resent, r.resendAt, r.deadline = false, time.Time{}, now.Add(reorderTimeout)
}

// Stop ends the wait for missing packets.
func (r *Reorder) Stop() { r.interrupted, r.resendAt, r.deadline = false, time.Time{}, time.Time{} }

// ResendDue reports whether the packets that a client resends after a resume are expected about now.
func (r *Reorder) ResendDue(now time.Time) bool {
	return !r.interrupted && !r.resendAt.IsZero() && now.Sub(r.resendAt).Abs() < r.timing.window
}

// Resent reports whether the client has just resent what it could, so that the remaining gaps will not close.
func (r *Reorder) Resent() bool { return r.resent && !r.interrupted }

func (r *Reorder) Push(d *roompb.Data, now time.Time) {
	if !r.resendAt.IsZero() && !now.Before(r.resendAt) {
		r.resent = now.Sub(r.resendAt) <= r.timing.window
		r.resendAt, r.deadline = time.Time{}, now.Add(r.timing.grace)
	}
	i, _ := slices.BinarySearchFunc(r.packets, d.Sequence, func(e Entry, n uint32) int {
		return cmp.Or(cmp.Compare(e.Sequence, n), -1) // after an earlier copy
	})
	r.packets = slices.Insert(r.packets, i, Entry{Data: d, at: now})
	r.bytes += proto.Size(d)
}

// Pop returns the next packet, which may be a duplicate, or nil. last is the highest sequence number that the room has.
func (r *Reorder) Pop(last uint32, now time.Time) *roompb.Data {
	if len(r.packets) == 0 {
		return nil
	}
	d, at := r.packets[0].Data, r.packets[0].at
	if d.Sequence > last+1 && (r.interrupted || now.Before(r.deadline)) && r.bytes <= reorderBytes && len(r.packets) <= reorderPackets {
		return nil
	}
	r.packets = slices.Delete(r.packets, 0, 1)
	r.bytes -= proto.Size(d)
	d.AgeMs = ageMs(at, now) // keeps it from participants who joined while it waited
	return d
}
