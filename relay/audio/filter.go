package audio

import "maille/relay"

// Filter selects the packets of one track for one subscriber. It is not safe for concurrent use. A nil Filter passes
// all packets.
type Filter struct {
	ranking *Ranking
	gate    *Gate

	position   position
	layer      uint8 // of the newest packet
	suppressed bool  // the newest packet did not pass
}

// NewFilter returns a filter that enters the track of g in a subscriber's ranking. g is nil for a track without a gate.
// If r is nil, NewFilter returns nil.
func NewFilter(r *Ranking, g *Gate) *Filter {
	if r == nil {
		return nil
	}
	return &Filter{ranking: r, gate: g}
}

// Pass reports whether to forward a packet that the track's gate has classified. If resumed is true, the packets since
// the last forwarded one were withheld, and must not count as lost.
func (f *Filter) Pass(p *relay.Packet) (pass, resumed bool) {
	if f == nil {
		return true, false
	}
	before := f.position
	if fresh, _ := f.position.advance(p); !fresh {
		return !f.suppressed && f.ranking.selects(f.gate, p, 0), false
	}
	// When a subscriber starts to receive the Silent layer, its first packet does not count the omitted ones.
	widened := p.Temporal != Loud && p.Seq != before.newest+1 && (f.layer == Loud || p.Arrived-before.arrived > tail)
	pass = f.ranking.Selects(f.gate, p)
	resumed = pass && (f.suppressed || widened)
	f.suppressed, f.layer = !pass, p.Temporal
	return pass, resumed
}

// Selects is like Filter.Pass for a subscriber that keeps no state for each track.
func (r *Ranking) Selects(g *Gate, p *relay.Packet) bool {
	if !p.HasLevel {
		return r.selects(g, p, 0)
	}
	return r.selects(g, p, loudness(p.Level))
}

func (r *Ranking) selects(g *Gate, p *relay.Packet, loud int64) bool {
	switch {
	case g == nil || !g.ranked.Load():
		return p.Temporal == Loud // an unranked track is Silent only while it is muted
	case p.Temporal != Loud && g.muted.Load():
		return false
	}
	return r.offer(g.voice, p.Arrived, loud)
}

// Leave frees the track's slot when the subscription is paused or ends.
func (f *Filter) Leave() {
	if f == nil {
		return
	}
	f.suppressed = true
	if f.gate != nil && f.gate.voice != nil {
		f.ranking.leave(f.gate.voice)
	}
}
