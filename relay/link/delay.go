package link

import (
	"cmp"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/wire"
)

// delay measures network delay, excluding scheduling delays. On a busy machine, packets wait for the QUIC and session
// goroutines, which is indistinguishable from queueing in the network. To avoid that, both nodes send timestamps in
// direct datagrams, taken just before the datagram is passed to the kernel, and the receiver uses its kernel's receive
// timestamp.
type delay struct {
	s        *Session
	lastSent atomic.Int64
	transit  atomic.Int64 // transit time of the peer's latest measurement; 0 once echoed
	rtt      atomic.Int64 // smoothed network RTT; 0 if unknown
	bytes    int          // media bytes since the last measurement; accessed only by the bundler
}

const (
	// While media is flowing, a measurement is sent every delayInterval (about as often as reports), but at most once
	// per delayBytes of media. This keeps measurements below 2% of the traffic.
	delayInterval = int64(20 * time.Millisecond)
	delayBytes    = 2400
	// maxRTT is the largest RTT sample that is accepted.
	maxRTT = int64(10 * time.Second)
)

// measure sends a measurement.
func (d *delay) measure() {
	if d.s.isDirect() && !d.s.legacy {
		now := relay.Now()
		d.lastSent.Store(now)
		d.s.direct.send(wire.AppendTime(newDatagram(), now, d.transit.Swap(0)))
	}
}

// measureWithMedia accounts for the given number of media bytes and sends a measurement if one is due.
func (d *delay) measureWithMedia(bytes int, now int64) {
	if d.bytes += bytes; d.bytes >= delayBytes && now-d.lastSent.Load() >= delayInterval {
		d.bytes = 0
		d.measure()
	}
}

// handle processes a measurement from the peer. at is the kernel's receive timestamp.
func (d *delay) handle(sent, ours, at, now int64) {
	// A measurement that waited a long time to be read reveals CPU overload sooner than a late probe reply would.
	if slow := now - at + d.rtt.Load(); now-at > cpuBusyThreshold && slow > d.s.liveness.slowestResponse.Load() {
		d.s.liveness.noteSlowestResponse(slow)
	}
	theirs := at - sent
	d.transit.Store(cmp.Or(theirs, 1)) // 0 means no measurement, so send 1 ns instead
	if ours == 0 {
		return
	}
	d.s.sent.NoteDelay(now, ours)
	// The sum of both transit times is the round trip: the offset between the clocks cancels
	// out.
	if sample := theirs + ours; sample >= 0 && sample < maxRTT {
		old := d.rtt.Load()
		if old == 0 {
			old = sample
		}
		d.rtt.Store(max(old+(sample-old)/8, 1))
	}
}
