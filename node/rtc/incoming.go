package rtc

import (
	"maille/node/limits/rejection"
	"maille/node/rtc/rtpio"
	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/codec"
)

// maxStreams limits the concurrent SSRCs of a connection. It allows for all encodings and their RTX streams, doubled to
// cover SSRC changes.
const maxStreams = 4 * sdp.MaxOfferSections * relay.MaxSpatial

// fromClient implements rtpio.Handler for the client's packets. Its Control method is in rtcp.go.
type fromClient struct{ *Peer }

func (p fromClient) Refused(why rejection.Reason) { p.refuse(why) }

// Flooded closes the peer of a client that sends too many streams.
func (p fromClient) Flooded(streams, maxAllowed int) {
	p.refuse(rejection.Stream)
	p.startClose(limit("streams", streams, maxAllowed))
}

func (p fromClient) Assign(s *rtpio.Stream, in *relay.Packet, n int) rtpio.Taker {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing() {
		return unwanted{}
	}
	id, ok := p.up.identify(s.SSRC, in.Buffer()[:n])
	section := p.up.sections[id.mid]
	switch {
	case ok && section != nil && (section.ended || section.spare):
		section.unwanted = append(section.unwanted, s)
		return unwanted{}
	case !ok || section == nil || section.pub == nil:
		p.up.noteUnidentified(s.SSRC, in)
		return nil
	}
	delete(p.up.unidentified, s.SSRC)
	if id.repair {
		for r := range p.up.readers {
			if r.section == section && r.rid == id.rid {
				r.repair = s
				return repairs{r}
			}
		}
		return nil // the matching media stream has not started yet
	}
	encoding, ok := section.EncodingOf(id.rid)
	if !ok {
		return unwanted{}
	}
	r := &reader{
		pub: section.pub, section: section, encoding: encoding, simulcast: len(section.Rids) > 1 && id.rid != "",
		rid: id.rid, codec: section.codec, stream: s, inspect: codec.NewInspector(section.codec.mime),
	}
	s.SetClockRate(codec.Of(section.codec.mime).ClockRate())
	p.up.readers[r] = struct{}{}
	p.reached(StepReceived)
	section.pub.ssrc[encoding].Store(s.SSRC)
	return r
}

// unwanted is a rtpio.Taker that discards all packets.
type unwanted struct{}

func (unwanted) Take(in *relay.Packet, _ int) { in.Release() }
