package wanmodel

import (
	"time"

	"maille/bench/sim"
)

// usableLoss is the highest round-trip loss at which a route is usable, because QUIC needs acknowledgements.
const usableLoss = .5

// quality is what a route can do for the meeting.
type quality struct {
	share  float64 // of the video packets that it can carry, without retransmissions
	narrow bool    // its bandwidth leaves no room for bursts and repairs
}

// best returns the quality of the best route through at most one transit node.
func (p *Plan) best(faults phase) quality {
	best := p.quality(faults, p.Speaker, p.Listener)
	for _, via := range p.Nodes {
		if via == p.Speaker || via == p.Listener {
			continue
		}
		if q := p.quality(faults, p.Speaker, via, p.Listener); q.target() > best.target() {
			best = q
		}
	}
	return best
}

// quality returns the zero value unless the route works in both directions.
func (p *Plan) quality(faults phase, route ...Node) quality {
	const headroom = 1.5
	video, roundTrips, bandwidth := 1.0, 1.0, headroom
	for i := range len(route) - 1 {
		out, back := p.path(faults, route[i], route[i+1]), p.path(faults, route[i+1], route[i])
		video *= delivers(out, videoPacketSize)
		roundTrips *= delivers(out, smallPacketSize) * delivers(back, smallPacketSize)
		if out.Rate > 0 {
			bandwidth = min(bandwidth, (out.Rate/(1+out.Duplicate)-audioBitrate)/videoBitrate)
		}
	}
	if roundTrips < 1-usableLoss {
		return quality{}
	}
	return quality{video * min(bandwidth, 1), bandwidth < headroom}
}

func delivers(path sim.Path, size int) float64 {
	if path.MTU > 0 && size > path.MTU {
		return 0
	}
	return (1 - path.Loss) * (1 - path.Damaged(size))
}

// target returns the share of the video that must arrive. On a narrow route, a link sends whole layers and keeps the
// queue short, which leaves a part of the bandwidth unused.
func (q quality) target() float64 {
	if q.narrow {
		return .6 * q.share
	}
	return .95 * q.share
}

// recoveryTime returns how long video may take to reach its target, given the faults that are or were in effect.
func (p *Plan) recoveryTime(faults phase) (limit time.Duration) {
	for _, f := range faults {
		var path sim.Path
		f.change(&path)
		switch {
		case path.Rate > 0:
			limit = max(limit, 30*time.Second) // each site is tried
		case path.MTU > 0 || path.BitErrors > 0 || path.Loss > 0 && path.Loss < 1:
			limit = max(limit, 20*time.Second) // loss is compared, on the first detour too
		case path.Delay > 0 || path.Loss == 1:
			limit = max(limit, 3*time.Second)
		}
	}
	return limit
}

// Status is what an operator sees of the path from the speaker to the listener.
type Status struct {
	Detour, Congested bool
	Loss              float64
	RTT, Reordering   time.Duration
	Duplicates        uint64
}

// misses returns what a status fails to name, or names without cause.
func (p *Plan) misses(faults phase, s Status) string {
	out, back := p.path(faults, p.Speaker, p.Listener), p.path(faults, p.Listener, p.Speaker)
	loss := 1 - delivers(out, videoPacketSize)
	lossless := loss == 0 && out.Rate == 0 && delivers(back, smallPacketSize) == 1
	switch {
	case s.Detour: // the other figures describe the detour; Run checks that it has a cause, and ends
	case loss > .1 && s.Loss < .05:
		return "the loss"
	case out.Rate > 0 && out.Rate < videoBitrate*(1-loss) && !s.Congested:
		return "the congestion"
	case lossless && (s.Loss > .005 || s.Congested):
		return "that nothing is lost"
	case lossless && out.ReorderDelay >= 20*ms && s.Reordering < out.ReorderDelay/2:
		return "the reordering"
	case out.Reorder == 0 && s.Reordering > 0:
		return "that packets are in order"
	case out.Duplicate > 0 && s.Duplicates == 0:
		return "the duplicates"
	case s.RTT < out.Delay:
		return "the latency"
	}
	return ""
}

// justifiesDetour reports whether the direct path loses or limits anything.
func (p *Plan) justifiesDetour(faults phase) bool {
	out, back := p.path(faults, p.Speaker, p.Listener), p.path(faults, p.Listener, p.Speaker)
	return out.Rate > 0 || delivers(out, videoPacketSize)*delivers(back, videoPacketSize) < 1
}
