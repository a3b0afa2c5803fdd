package rtc

import (
	"sync/atomic"

	"maille/relay"
)

// trafficCounters holds the counters that a peer's subscriptions of one kind share, so that reading them takes no visit
// to the subscriptions that are asleep or have ended.
type trafficCounters struct {
	packets, payload          atomic.Uint64 // without what countTraffic has yet to add
	resent, nacked, keyframes atomic.Uint64
	drops                     relay.Drops
}

// countTraffic adds the packets that were sent since the last call to the peer's counters. The caller holds mu.
func (s *Subscriber) countTraffic() {
	packets, bytes := s.sent.Load(), s.bytes.Load()
	if packets != s.countedPackets {
		s.packets.Add(packets - s.countedPackets)
		s.payload.Add(bytes - s.countedBytes)
		s.countedPackets, s.countedBytes = packets, bytes
	}
}

// Traffic holds the totals of a peer's subscriptions of one kind, including those that have ended.
type Traffic struct {
	Subscriptions  int    // current subscriptions
	Packets, Bytes uint64 // excluding retransmissions; Bytes counts payload only
	Resent         uint64 // packets
	Nacked         uint64 // packets that the client NACKed
	Keyframes      uint64 // keyframe requests from the client
	Drops          map[string]uint64
}

// Traffic returns what the peer has sent to the client, by relay.Kind.
func (p *Peer) Traffic() (out [2]Traffic) {
	for _, s := range p.Awake {
		locked(&s.mu, s.countTraffic)
	}
	var count [2]int
	locked(&p.mu, func() { count = p.down.count })
	for kind := range out {
		c := &p.traffic[kind]
		out[kind] = Traffic{
			Subscriptions: count[kind], Packets: c.packets.Load(), Bytes: c.payload.Load(),
			Resent: c.resent.Load(), Nacked: c.nacked.Load(), Keyframes: c.keyframes.Load(), Drops: c.drops.Snapshot(),
		}
	}
	return out
}
