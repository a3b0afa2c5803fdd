package layer

import "maille/relay"

// upstreamDelay bounds the time from a request for more layers to the first packet that
// upstream sent after it got the request: the longest round trip, and time in queues.
const upstreamDelay = 1000 * 1e6

// complete holds the highest temporal layer of the forwarded encoding of which upstream omitted no
// picture since the last keyframe. Upstream sends only the layers asked for: it may omit
// pictures until the request for their layer arrives, and then send others that are
// predicted from them. relay.Packet.Omitted tells that packets were omitted, but not of
// which layers.
type complete struct{ temporal uint8 }

// limit stops forwarding the temporal layers that may be incomplete once upstream omitted packets.
func (s *Selector) limit(p *relay.Packet) {
	if s.now-s.grown >= upstreamDelay {
		s.complete.temporal = s.temporal
	}
	if p.Omitted > 0 && !(p.Keyframe && p.FrameStart) {
		s.temporal = min(s.temporal, s.complete.temporal)
	}
}
