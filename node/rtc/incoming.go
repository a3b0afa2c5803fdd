package rtc

import (
	"maille/node/guard"
	"maille/node/media"
	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/codec"
	"maille/relay/packet"
)

// maxStreams bounds a connection's SSRCs: all encodings and retransmissions, twice while they change.
const maxStreams = 4 * sdp.MaxOfferSections * relay.MaxSpatial

// fromClient is media.Handler for what the client sends; its method Control is in rtcp.go.
type fromClient struct{ *Peer }

func (p fromClient) Refused(why guard.Reason) { p.refuse(why) }

// Flooded ends a client that sends too many streams.
func (p fromClient) Flooded(streams, most int) {
	p.refuse(guard.Stream)
	p.startClose(limit("streams", streams, most))
}

func (p fromClient) Assign(s *media.Stream, in *relay.Packet, n int) media.Taker {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing() {
		return unwanted{}
	}
	id, ok := p.up.identify(s.SSRC, in.Buffer()[:n])
	section := p.up.sections[id.mid]
	switch {
	case !ok || section == nil:
		return nil
	case section.ended || section.spare:
		section.unwanted = append(section.unwanted, s)
		return unwanted{}
	case section.pub == nil:
		return nil
	}
	if id.repair {
		for r := range p.up.readers {
			if r.section == section && r.rid == id.rid {
				r.repair = s
				return repairs{r}
			}
		}
		return nil // its stream has not begun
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

type streamName struct {
	mid, rid string
	repair   bool
}

// identify finds the place of a stream, in this order: as it was named before, here or on another node, by
// the names in its header (RFC 8843 section 9.2, RFC 8852), by the SSRCs of the client's
// description, by a payload type that a single section has. The caller holds mu.
func (u *uplink) identify(ssrc uint32, b []byte) (id streamName, ok bool) {
	if id, ok = u.streamNames[ssrc]; ok {
		return id, true
	}
	n, err := packet.HeaderLen(b)
	if err != nil {
		return id, false
	}
	head, pt := b[:n], b[1]&0x7f
	if id.mid = string(packet.Element(head, u.ids[uriMid])); id.mid != "" {
		id.rid = string(packet.Element(head, u.ids[uriRid]))
		if repaired := packet.Element(head, u.ids[uriRepairedRid]); repaired != nil {
			id.rid, id.repair = string(repaired), true
		}
		s := u.sections[id.mid]
		if s == nil {
			return id, false
		}
		id.repair = id.repair || pt == s.codec.rtx && s.codec.rtx != 0
		if id.rid != "" {
			u.name(ssrc, id)
		}
		return id, id.rid != "" || len(s.Rids) < 2
	}
	found := 0
	for mid, s := range u.sections {
		if len(s.Rids) > 1 {
			continue
		}
		for _, source := range s.Sources {
			if source.SSRC == ssrc || source.Repair == ssrc {
				return streamName{mid: mid, repair: source.Repair == ssrc}, true
			}
		}
		repair := pt == s.codec.rtx && pt != 0
		if len(s.Sources) == 0 && (pt == s.codec.pt || pt == s.codec.opus && pt != 0 || repair) {
			id, found = streamName{mid: mid, repair: repair}, found+1
		}
	}
	return id, found == 1
}

// name notes the place of a stream, which the client names only at first.
func (u *uplink) name(ssrc uint32, id streamName) {
	if u.streamNames == nil {
		u.streamNames = make(map[uint32]streamName)
	}
	if len(u.streamNames) < maxStreams {
		u.streamNames[ssrc] = id
	}
}

// Stream is one RTP stream that a client sends. Browsers name the streams of a simulcast track in
// header extensions, and only until they get a report of them (RFC 8852). A client that comes from
// another node has long stopped, so that node passes the names on, from Streams to NameStreams.
type Stream struct {
	Rid          string
	SSRC, Repair uint32 // Repair is 0 without retransmissions of their own
}

// Streams lists the streams that came of a published track so far, by encoding.
func (p *Peer) Streams(id relay.TrackID) (out [relay.MaxSpatial]Stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for r := range p.up.readers {
		if r.pub.track.ID() != id {
			continue
		}
		out[r.encoding] = Stream{Rid: r.rid, SSRC: r.stream.SSRC}
		if r.repair != nil {
			out[r.encoding].Repair = r.repair.SSRC
		}
	}
	return out
}

// NameStreams names the streams of a section that the client will not name.
func (p *Peer) NameStreams(mid string, streams []Stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range streams {
		if s.SSRC == 0 || s.Rid == "" {
			continue
		}
		p.up.name(s.SSRC, streamName{mid: mid, rid: s.Rid})
		if s.Repair != 0 {
			p.up.name(s.Repair, streamName{mid: mid, rid: s.Rid, repair: true})
		}
	}
}

// unwanted takes the packets that nobody is to get.
type unwanted struct{}

func (unwanted) Take(in *relay.Packet, _ int) { in.Release() }
