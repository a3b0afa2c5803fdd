package audio

import (
	"sync/atomic"

	"maille/relay"
)

// The layers of an audio track, as values of relay.Packet.Temporal. Other nodes and most subscribers subscribe only to
// Loud.
const (
	Loud   uint8 = 0 // packets from one of the room's loudest speakers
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
// A packet that another node has classified as Silent stays Silent, so subscribers hear a packet only if every node on
// its path ranks it among the loudest.
type Gate struct {
	voice *Voice // nil if all packets are Loud
	meter *Meter // nil if another node measures the level
	muted atomic.Bool

	started  bool
	hasLevel bool // whether the stream carries audio levels
	silent   bool // whether the newest packet was classified as Silent
	ssrc     uint32
	newest   uint16
	lastLoud uint16 // sequence number of the newest Loud packet
	arrived  int64
}

// NewGate returns a gate for one track. If v is nil, all packets are Loud. If m is not nil, the gate feeds it the
// packets' audio levels.
func NewGate(v *Voice, m *Meter) *Gate { return &Gate{voice: v, meter: m} }

// Mute sets the mute state. While the gate is muted, it classifies all packets as Silent. Mute may be called from any
// goroutine.
func (g *Gate) Mute(muted bool) { g.muted.Store(muted) }

// Classify implements track.Classifier.
func (g *Gate) Classify(p *relay.Packet) {
	fresh := g.isNewest(p)
	if fresh && p.HasLevel && g.meter != nil {
		g.meter.Observe(p.Level)
	}
	if p.Temporal == Loud && (g.muted.Load() || !g.isLoud(p, fresh)) {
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

// isNewest reports whether the packet is newer than all earlier ones or starts a new stream.
func (g *Gate) isNewest(p *relay.Packet) bool {
	ahead, paused := int16(p.Seq-g.newest), p.Arrived-g.arrived
	g.arrived = p.Arrived
	if !g.started || p.SSRC != g.ssrc || ahead <= -reorderWindow || paused > idleTimeout {
		g.started, g.ssrc, g.silent, g.lastLoud = true, p.SSRC, false, p.Seq-1
	} else if ahead <= 0 {
		return false
	}
	g.newest = p.Seq
	return true
}

// isLoud reports whether the packet is from one of the loudest speakers. A track without audio levels cannot be ranked,
// so all its packets count as loud.
func (g *Gate) isLoud(p *relay.Packet, fresh bool) bool {
	g.hasLevel = g.hasLevel || p.HasLevel
	switch {
	case g.voice == nil || !g.hasLevel:
		return true
	case fresh && p.HasLevel:
		return g.voice.Hear(p.Arrived, p.Level)
	}
	return g.voice.Passing(p.Arrived)
}
