package codec

import "maille/relay"

// inspectAV1 handles packets without a dependency descriptor. Their aggregation header indicates only where a coded
// video sequence starts (AV1 RTP specification, section 4.4).
func inspectAV1(p *relay.Packet) {
	if len(p.Payload) < 2 {
		return
	}
	p.Keyframe = p.Payload[0]&0x08 != 0
	p.FrameStart, p.SwitchPoint = p.Keyframe, p.Keyframe
}
