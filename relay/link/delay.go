package link

import (
	"cmp"
	"sync/atomic"
	"time"

	"maille/relay/wire"
)

// delay measures network delay, excluding scheduling delays. On a busy machine, packets wait for the QUIC and session
// goroutines, which is indistinguishable from queueing in the network. Each node therefore tells its peer when it
// passed a recent packet to the kernel, and the peer looks up when its own kernel received that packet.
type delay struct {
	s        *Session
	lastSent atomic.Int64
	stamped  atomic.Uint64 // the packet in the last measurement
	theirs   atomic.Int64  // transit time of the peer's latest packet; 0 if unknown
	transit  atomic.Int64  // the same, but 0 once it has been sent to the peer
	rtt      atomic.Int64  // smoothed network RTT; 0 if unknown
	bytes    int           // media bytes since the last measurement; accessed only by the bundler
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
func (d *delay) measure(via *lane, now int64) {
	stamp := d.s.lanes.control.conn.LastSent() // lane 0 has the same addresses
	m := wire.Transit{Packet: stamp.Packet, Sent: stamp.At, Yours: d.transit.Swap(0)}
	if d.stamped.Swap(stamp.Packet) == stamp.Packet {
		m.Packet = 0 // the path may have changed since
	}
	d.lastSent.Store(now)
	via.trySend(wire.AppendTransit(newDatagram(), m))
}

// measureWithMedia accounts for the given number of media bytes and sends a measurement if one is due.
func (d *delay) measureWithMedia(bytes int, now int64) {
	if d.bytes += bytes; d.bytes >= delayBytes && now-d.lastSent.Load() >= delayInterval {
		d.bytes = 0
		d.measure(d.s.lanes.primary(), now)
	}
}

// handle processes a measurement from the peer. at is the kernel's receive timestamp.
func (d *delay) handle(b []byte, at, now int64) error {
	m, err := wire.ParseTransit(b)
	if err != nil {
		return err
	}
	// A measurement that waited a long time to be read reveals CPU overload sooner than a late probe reply would.
	if slow := now - at + d.rtt.Load(); now-at > cpuBusyThreshold && slow > d.s.liveness.slowestResponse.Load() {
		d.s.liveness.noteSlowestResponse(slow)
	}
	if arrived, ok := d.s.lanes.control.conn.ArrivalOf(m.Packet); ok && m.Packet != 0 {
		theirs := cmp.Or(arrived-m.Sent, 1) // 0 means no measurement
		d.theirs.Store(theirs)
		d.transit.Store(theirs)
	}
	if m.Yours == 0 {
		return nil
	}
	d.s.sent.NoteDelay(now, m.Yours)
	// The sum of both transit times is the round trip: the offset between the clocks cancels out.
	theirs := d.theirs.Load()
	if sample := theirs + m.Yours; theirs != 0 && sample >= 0 && sample < maxRTT {
		old := cmp.Or(d.rtt.Load(), sample)
		d.rtt.Store(max(old+(sample-old)/8, 1))
	}
	return nil
}
