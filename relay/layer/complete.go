package layer

import "maille/relay"

// upstreamDelay is the maximum time between requesting more layers and receiving the first packet that the upstream
// node sent after the request. It covers the longest round trip plus queueing delay.
const upstreamDelay = 1000 * 1e6

// complete tracks the highest temporal layer of the forwarded encoding that has been received in full since the last
// keyframe. The upstream node sends only the requested layers. It may therefore omit a layer's frames until the request
// for that layer arrives, and then send later frames that reference the omitted ones. relay.Packet.Omitted shows that
// packets were omitted, but not which layers they belonged to.
type complete struct{ temporal uint8 }

// limit stops forwarding temporal layers that may be incomplete because the upstream node has omitted packets.
func (s *Selector) limit(p *relay.Packet) {
	if s.now-s.grown >= upstreamDelay {
		s.complete.temporal = s.temporal
	}
	if p.Omitted > 0 && !(p.Keyframe && p.FrameStart) {
		s.temporal = min(s.temporal, s.complete.temporal)
	}
}
