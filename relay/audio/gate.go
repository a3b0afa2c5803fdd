package audio

import (
	"sync/atomic"

	"maille/relay"
)

// The layers of an audio track, as values of relay.Packet.Temporal. Other nodes and most subscribers subscribe only to
// Loud.
const (
	Loud   uint8 = 0 // packets of a voice on the room's shortlist; see Ranking
	Silent uint8 = 1 // all other packets
)

const (
	// After a pause longer than idleTimeout, sequence numbers may have wrapped, so they are not compared with earlier
	// ones.
	idleTimeout = 10 * second
	// A packet that is up to reorderWindow sequence numbers behind the newest one is treated as late. A larger gap
	// means that the stream has restarted. The value is the number of packets that a track stores.
	reorderWindow = 256
)

// Gate is the track.Classifier for an audio track. It assigns each packet to the Loud or Silent layer. On a Loud packet
// it also records how many Silent packets preceded it (relay.Packet.Omitted), so that subscribers do not count them as
// lost.
//
// A packet that another node has classified as Silent stays Silent, so a packet is Loud only if every node on its
// path has shortlisted it.
type Gate struct {
	voice *Voice // nil if all packets are Loud
	meter *Meter // nil if another node measures the level
	muted atomic.Bool
	// ranked is true once a packet of the voice has carried an audio level.
	ranked atomic.Bool

	position position
	silent   bool   // whether the newest packet was classified as Silent
	lastLoud uint16 // sequence number of the newest Loud packet

	early *earlyAudio // nil without ExpectSilence
}

// NewGate returns a gate for one track. If v is nil, all packets are Loud. If m is not nil, the gate feeds it the
// packets' audio levels.
func NewGate(v *Voice, m *Meter) *Gate { return &Gate{voice: v, meter: m} }

// Mute sets the mute state. While the gate is muted, it classifies all packets as Silent. A relayed voice keeps its Loud
// packets, which may overtake the update that unmutes it. Mute may be called from any goroutine.
func (g *Gate) Mute(muted bool) { g.muted.Store(muted) }

// Classify implements track.Classifier.
func (g *Gate) Classify(p *relay.Packet) {
	fresh, restarted := g.position.advance(p)
	if restarted {
		g.silent, g.lastLoud = false, p.Seq-1
	}
	if fresh && p.HasLevel && g.meter != nil {
		g.meter.Observe(p.Level)
	}
	if !g.isLoud(p, fresh) {
		p.Temporal = Silent
	}
	switch {
	case !fresh:
	case p.Temporal != Loud:
		g.silent = true
	default:
		if g.silent {
			// The count includes packets lost during the Silent run, which no subscriber needs.
			p.Omitted = p.Seq - g.lastLoud - 1
		}
		g.silent, g.lastLoud = false, p.Seq
	}
}

// isLoud reports whether the packet is shortlisted. A track without audio levels cannot be ranked, so all its packets
// count as loud.
func (g *Gate) isLoud(p *relay.Packet, fresh bool) bool {
	v, measured := g.voice, fresh && p.HasLevel
	if v != nil && p.HasLevel && !g.ranked.Load() {
		g.ranked.Store(true)
	}
	switch {
	case g.muted.Load() && (v == nil || !v.relayed):
		return false
	case !g.ranked.Load():
		return p.Temporal == Loud
	case p.Temporal != Loud:
		if measured {
			v.observe(p.Arrived, loudness(p.Level)) // for the subscribers that rank Silent packets too
		}
		return false
	case measured:
		return v.Hear(p.Arrived, p.Level)
	}
	return v.Passing(p.Arrived)
}

// position follows the newest packet of a stream.
type position struct {
	arrived int64
	ssrc    uint32
	newest  uint16
	started bool
}

// advance reports whether p is newer than all earlier packets, and whether it starts a new stream.
func (s *position) advance(p *relay.Packet) (fresh, restarted bool) {
	ahead := int16(p.Seq - s.newest)
	restarted = !s.started || p.SSRC != s.ssrc || ahead <= -reorderWindow || p.Arrived-s.arrived > idleTimeout
	s.arrived = p.Arrived
	if fresh = restarted || ahead > 0; fresh {
		s.started, s.ssrc, s.newest = true, p.SSRC, p.Seq
	}
	return fresh, restarted
}
