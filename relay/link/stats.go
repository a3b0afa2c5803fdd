package link

import (
	"math"
	"sync/atomic"
	"time"

	"maille/relay"
)

type counters struct {
	sent, received struct{ datagrams, packets, bytes atomic.Uint64 }
	asks           atomic.Uint64
	repairMisses   atomic.Uint64
	audioCopies    atomic.Uint64
	resentBytes    atomic.Uint64 // retransmissions, audio copies and tail loss probes
	parityBytes    atomic.Uint64
	recovered      atomic.Uint64
	answered       atomic.Uint64
	lateRepairs    atomic.Uint64
	refusedPulls   atomic.Uint64
	excess         atomic.Uint64
	offersLost     atomic.Uint64
	channelFull    atomic.Uint64
	demand         atomic.Uint64 // bytes per second, stored as math.Float64bits
	drops          relay.Drops
}

// Stats are the counters of a session.
type Stats struct {
	Peer string
	RTT  time.Duration
	// Lanes is the number of QUIC connections that carry the media that this node sends.
	Lanes int
	Sent  Traffic
	// Received counts all packets that arrived, including duplicates and repairs.
	Received Traffic
	// Arrived and Lost count the sent datagrams that the peer reported as received and as lost.
	Arrived, Lost uint64
	// Loss is the recent datagram loss rate, Queue is the queueing delay on the path, and Cap is the link's rate limit
	// in bytes per second (0 if unlimited).
	Loss  float64
	Queue time.Duration
	Cap   float64
	// Reordering is by how much the path from the peer keeps reordering datagrams, and Duplicates counts the copies of
	// packets that the open media connections have discarded.
	Reordering time.Duration
	Duplicates uint64
	// Doubled counts redundant copies of audio packets, sent to compensate for loss.
	Doubled uint64
	// ParityRatio is the current ratio of parity to other bytes, and ParityBytes is the part of Sent.Bytes that was
	// parity. Recovered counts the peer's datagrams that were recovered from parity.
	ParityRatio            float64
	ParityBytes, Recovered uint64
	// Demand is the combined rate of the layers that the peer has requested, including shed layers, in bytes per second
	// over the last 200 ms.
	Demand float64
	// Asked counts the packets for which this node requested a repair, once per request. RepairsLate counts repairs
	// that arrived after this node had given up on them. Answered counts packets retransmitted at the peer's request,
	// and RepairMisses counts requested packets that were no longer in the ring buffer.
	Asked, RepairsLate, Answered, RepairMisses uint64
	// Excess counts packets that the peer requested beyond its budget.
	Excess uint64
	// OffersLost counts messages passed to Offer that were dropped in favor of newer ones.
	OffersLost uint64
	// RefusedPulls counts the peer's track requests that were refused. Refusals breaks them down by reason.
	RefusedPulls uint64
	Refusals     map[string]uint64
	// Drops counts dropped packets by relay.Drop reason. It covers both outgoing packets (queue_full, shed, send,
	// too_large) and incoming ones. The additional reason channel_full counts messages that Send refused with ErrFull.
	Drops   map[string]uint64
	Streams []StreamStats
}

// Traffic holds the counters for one direction. Bytes counts datagram payload only.
type Traffic struct{ Datagrams, Packets, Bytes uint64 }

// StreamStats are the counters of one track in the session.
type StreamStats struct {
	Track, Room string
	Kind        relay.Kind
	// Outgoing is true if this node sends the track.
	Outgoing       bool
	Layers         relay.LayerSet
	Packets, Bytes uint64
	// For an incoming track, Lost counts packets that were never repaired, Repaired counts packets recovered by
	// retransmission, and Duplicates counts packets received more than once. For an outgoing track, Repaired counts
	// retransmitted packets.
	Lost, Repaired, Duplicates uint64
	// Shed counts packets that the sender dropped.
	Shed uint64
}

// Stats returns the counters.
func (s *Session) Stats() Stats {
	c := &s.counters
	st := Stats{
		Peer: s.peer, RTT: s.RTT(), Lanes: s.lanes.count(),
		Sent:     Traffic{c.sent.datagrams.Load(), c.sent.packets.Load(), c.sent.bytes.Load()},
		Received: Traffic{c.received.datagrams.Load(), c.received.packets.Load(), c.received.bytes.Load()},
		Arrived:  s.sent.Arrived.Load(), Lost: s.sent.Lost.Load(),
		Asked: c.asks.Load(), RepairMisses: c.repairMisses.Load(), RefusedPulls: c.refusedPulls.Load(),
		Excess: c.excess.Load(), OffersLost: c.offersLost.Load(), Refusals: s.outgoing.refusedTracks.snapshot(),
		Answered: c.answered.Load(), RepairsLate: c.lateRepairs.Load(), Demand: math.Float64frombits(c.demand.Load()),
		Doubled: c.audioCopies.Load(), Drops: c.drops.Snapshot(),
		ParityRatio: s.parity.ratio(), ParityBytes: c.parityBytes.Load(), Recovered: c.recovered.Load(),
	}
	if n := c.channelFull.Load(); n > 0 {
		st.Drops["channel_full"] = n
	}
	st.Loss, st.Queue, st.Cap = s.sent.State()
	st.Reordering, st.Duplicates = s.arrivals.Reordering(relay.Now()), s.lanes.duplicates()
	for _, o := range s.outgoing.all() {
		st.Streams = append(st.Streams, StreamStats{
			Track: string(o.ref.ID), Room: o.ref.Room, Kind: o.track.Kind(), Outgoing: true, Layers: relay.LayerSet(o.layers.Load()),
			Packets: o.packets.Load(), Bytes: o.bytes.Load(), Repaired: o.repairs.Load(), Shed: o.dropped.Load(),
		})
	}
	for _, u := range s.incoming.all() {
		st.Streams = append(st.Streams, u.Stats())
	}
	return st
}

// Stats returns the counters of the incoming track.
func (u *Upstream) Stats() StreamStats {
	u.mu.Lock()
	layers := u.layers
	u.mu.Unlock()
	st := StreamStats{
		Track: string(u.ref.ID), Room: u.ref.Room, Kind: u.track.Kind(), Layers: layers,
		Bytes: u.bytes.Load(), Shed: u.peerShed.Load(),
	}
	for i := range u.encodings {
		in := &u.encodings[i]
		in.Lock()
		if c := in.Chain; c != nil {
			st.Packets += c.Received
			st.Lost += c.Lost
			st.Repaired += c.Repaired
			st.Duplicates += c.Duplicates
		}
		in.Unlock()
	}
	return st
}
