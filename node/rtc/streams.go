package rtc

import (
	"fmt"
	"maps"
	"time"

	"maille/relay"
	"maille/relay/packet"
)

// unidentifiedTimeout is how long a stream may send media that belongs to no track. Media can overtake
// the signalling that announces its track, but only by about a round trip.
const unidentifiedTimeout = time.Second

type streamName struct {
	mid, rid string
	repair   bool
}

// identify determines the mid and rid of a stream. It tries, in order: an earlier identification on this or another
// node, the header extensions (RFC 8843 section 9.2, RFC 8852), the SSRCs in the client's description, and a payload
// type that only one section uses. The caller holds mu.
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

// name remembers the mid and rid of a stream, because the client only sends them in its first packets.
func (u *uplink) name(ssrc uint32, id streamName) {
	if u.streamNames == nil {
		u.streamNames = make(map[uint32]streamName)
	}
	if len(u.streamNames) < maxStreams {
		u.streamNames[ssrc] = id
	}
}

// forgetNames makes space for new names once half of it is used, by deleting those of unpublished tracks.
func (u *uplink) forgetNames() {
	if len(u.streamNames) >= maxStreams/2 {
		maps.DeleteFunc(u.streamNames, func(_ uint32, id streamName) bool { return u.sections[id.mid] == nil })
	}
}

// Stream is one RTP stream that a client sends. Browsers identify simulcast streams in header extensions, but only
// until they receive an RTCP report for them (RFC 8852). A client that migrates from another node no longer sends those
// extensions, so the previous node hands over the mapping: it reads Peer.Streams, and this node sets Expect.Streams.
type Stream struct {
	Rid          string
	SSRC, Repair uint32 // Repair is the RTX SSRC, or 0 if there is none
}

// Streams returns the streams received so far for a published track, by encoding.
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

// nameStreams records the rids of a section's streams, which the client will not send again.
func (u *uplink) nameStreams(mid string, streams []Stream) {
	for _, s := range streams {
		if s.SSRC == 0 || s.Rid == "" {
			continue
		}
		u.name(s.SSRC, streamName{mid: mid, rid: s.Rid})
		if s.Repair != 0 {
			u.name(s.Repair, streamName{mid: mid, rid: s.Rid, repair: true})
		}
	}
}

// unidentifiedStream is a stream that has not been matched to a track yet.
type unidentifiedStream struct {
	since    int64 // arrival of its first packet
	reported bool
}

// noteUnidentified logs a stream that still has no track. A client that migrated from another node will never identify
// such a stream again, so its connection is closed, which makes it reconnect and republish. Other clients stay
// connected, because they would behave the same way after reconnecting. The caller holds mu.
func (u *uplink) noteUnidentified(ssrc uint32, in *relay.Packet) {
	p := u.peer
	const paddingBit, payloadTypeBits = 0x20, 0x7f
	header := in.Buffer()
	if header[0]&paddingBit != 0 {
		return // libwebrtc probes the bandwidth with SSRC 0 while it sends no video
	}
	s := u.unidentified[ssrc]
	if s == nil {
		if u.unidentified == nil || len(u.unidentified) == maxStreams {
			u.unidentified = make(map[uint32]*unidentifiedStream)
		}
		s = &unidentifiedStream{since: in.Arrived}
		u.unidentified[ssrc] = s
	}
	if s.reported || in.Arrived-s.since < int64(unidentifiedTimeout) {
		return
	}
	s.reported = true
	p.log.Warn("RTP stream belongs to no known track", "ssrc", ssrc, "payload_type", header[1]&payloadTypeBits, "after_takeover", p.options.Resumed)
	if p.options.Resumed {
		p.Silence() // the client may miss the request to reconnect, and resume instead
		p.startClose(fmt.Errorf("rtc: RTP stream %d cannot be identified after a takeover", ssrc))
	}
}
