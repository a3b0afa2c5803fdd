package rtc

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/codec"
	"maille/relay/packet"
)

// negotiated applies the formats and header extensions that were negotiated for the subscription's section.
func (s *Subscriber) negotiated(formats []sdp.Codec, ids extensionIDs) {
	b := &binding{ssrc: s.ssrc, rtxSSRC: s.rtxSSRC, counters: new(counters), formats: formats, ids: ids.perPacket()}
	b.choose(s.down.Mime)
	if s.down.Kind == relay.Audio {
		b.ids.TransportCC = 0 // outgoing audio never uses it (see sentExtensions), even if a Duplex negotiated it
	} else {
		s.peer.path.start(b.ids.TransportCC != 0)
	}
	s.bind(b)
}

// bind sets the parameters for sending the track to the client, and registers the SSRCs for RTCP feedback.
func (s *Subscriber) bind(b *binding) {
	if !b.usable {
		s.peer.log.Info("client does not support the codec", "track", s.down.Sid, "mime", s.down.Mime)
		if s.down.Refused != nil {
			s.peer.post(s.down.Refused)
		}
	}
	s.peer.bySSRC.add(s, b.ssrc, b.rtxSSRC)
	s.bound.Store(b)
	if b.usable && s.down.Accepted != nil {
		s.peer.post(func() { s.down.Accepted(b.ids.Descriptor != 0) })
	}
}

func (s *Subscriber) unbind() {
	if b := s.bound.Swap(nil); b != nil {
		s.peer.bySSRC.remove(s, b.ssrc, b.rtxSSRC)
	}
}

// ssrcIndex maps the SSRCs in a client's RTCP to subscribers. It has its own lock, so that feedback does not wait for a
// negotiation.
type ssrcIndex struct {
	mu   sync.Mutex // guards subs
	subs map[uint32]*Subscriber
}

func (x *ssrcIndex) get(ssrc uint32) *Subscriber {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.subs[ssrc]
}

func (x *ssrcIndex) add(s *Subscriber, ssrcs ...uint32) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.subs == nil {
		x.subs = make(map[uint32]*Subscriber)
	}
	for _, ssrc := range ssrcs {
		x.subs[ssrc] = s
	}
}

// remove deletes the SSRCs of s, except those that another subscriber has taken over.
func (x *ssrcIndex) remove(s *Subscriber, ssrcs ...uint32) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, ssrc := range ssrcs {
		if x.subs[ssrc] == s {
			delete(x.subs, ssrc)
		}
	}
}

// choose sets the payload types for a codec. It clears usable if the client has no format for the codec.
func (b *binding) choose(mime string) {
	b.red, _, _ = payloadTypes(b.formats, MimeRED)
	if strings.EqualFold(mime, MimeRED) {
		mime = webrtc.MimeTypeOpus // whether to send RED is decided per packet, by binding.redundant
	}
	b.pt, b.rtx, b.usable = payloadTypes(b.formats, mime)
}

// payloadTypes returns the payload types of a codec and of its RTX format, which is 0 if there is none. ok is false if
// the codec is not in the list.
func payloadTypes(list []sdp.Codec, mime string) (pt, rtx uint8, ok bool) {
	i := indexOf(list, mime)
	if i < 0 {
		return 0, 0, false
	}
	for _, c := range list {
		if c.Repeats(list[i]) {
			rtx = c.PT
		}
	}
	return list[i].PT, rtx, true
}

// redundant reports whether p can be forwarded as RED: the client accepts RED, and its Opus payload type matches the
// one in the packet's blocks.
func (b *binding) redundant(p *relay.Packet) bool {
	return b.red != 0 && p.PayloadType == ptRED && codec.REDOf(p.Payload, b.pt)
}

// sectionCodec holds the negotiated parameters of a section in which the client sends.
type sectionCodec struct {
	mime       string // as in the codec table
	pt         uint8
	rtx        uint8 // RTX payload type; 0 for none
	opus       uint8 // Opus payload type; 0 for none
	extensions packet.ExtMap
}

// extensionIDs maps the URIs of the negotiated header extensions to their IDs.
type extensionIDs map[string]uint8

// add assigns an ID to an extension that does not have one yet.
func (e extensionIDs) add(uri string) {
	for id := uint8(1); e[uri] == 0; id++ {
		if !slices.Contains(slices.Collect(maps.Values(e)), id) {
			e[uri] = id
		}
	}
}

// perPacket returns the IDs of the extensions that are read or written for every packet.
func (e extensionIDs) perPacket() packet.ExtMap {
	return packet.ExtMap{
		AudioLevel: e[uriLevel], Descriptor: e[uriDescriptor], CaptureTime: e[uriCaptureTime],
		TransportCC: e[uriTransportCC], PlayoutDelay: e[uriPlayout], Allocation: e[uriAllocation],
	}
}

// sendingCodec returns the sectionCodec for a section that uses the first codec in list.
func sendingCodec(list []sdp.Codec, ids extensionIDs) sectionCodec {
	c := sectionCodec{mime: formatOf(list[0].Mime).mime, extensions: ids.perPacket()}
	c.extensions.AbsSendTime = ids[uriSendTime] // not in perPacket, because the node does not write it
	c.pt, c.rtx, _ = payloadTypes(list, c.mime)
	c.opus, _, _ = payloadTypes(list, webrtc.MimeTypeOpus)
	return c
}

// accept reports whether a packet uses the negotiated codec. A client that sends RED may interleave plain Opus packets;
// both are mapped to the payload types that all nodes use.
func (c *sectionCodec) accept(p *relay.Packet) bool {
	switch {
	case c.mime != MimeRED:
		return p.PayloadType == c.pt
	case p.PayloadType == c.pt:
		p.PayloadType = ptRED
	case p.PayloadType == c.opus && c.opus != 0:
		p.PayloadType = ptOpus
	default:
		return false
	}
	return true
}
