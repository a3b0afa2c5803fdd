package stream

import (
	"slices"

	"maille/relay"
	"maille/relay/codec"
)

const silent = 127 // -dBov, RFC 6464

// addAudio emits the frame in an audio packet. After a loss, it first emits the redundant copies of earlier frames that
// the packet carries.
func (b *builder) addAudio(p *relay.Packet, lost bool, emit func(Frame)) {
	data := p.Payload
	if b.codec == codec.RED && p.PayloadType == codec.REDPayloadType {
		var ok bool
		if _, data, ok = codec.Primary(p.Payload); !ok {
			return
		}
		if lost && b.frames > 0 {
			b.emitRedundant(p, emit)
		}
	}
	if len(data) == 0 {
		return
	}
	b.emitAudio(p, p.Timestamp, data, emit)
}

func (b *builder) emitAudio(p *relay.Packet, timestamp uint32, data []byte, emit func(Frame)) {
	f := Frame{SSRC: p.SSRC, Timestamp: timestamp, Arrived: p.Arrived, Key: true, Level: silent, Data: slices.Clone(data)}
	if p.HasLevel {
		f.Level = p.Level
	}
	b.frames++
	b.last = timestamp
	emit(f)
}

// emitRedundant emits the redundant blocks of p that are newer than the last packet (RFC 2198 section 3). codec.Primary
// has already validated their headers.
func (b *builder) emitRedundant(p *relay.Packet, emit func(Frame)) {
	const head = 4
	blocks := 0
	for p.Payload[blocks*head]&0x80 != 0 {
		blocks++
	}
	at := blocks*head + 1
	for i := range blocks {
		h := p.Payload[i*head:]
		offset, length := uint32(h[1])<<6|uint32(h[2])>>2, int(h[2]&3)<<8|int(h[3])
		if timestamp := p.Timestamp - offset; length > 0 && int32(timestamp-b.last) > 0 {
			b.emitAudio(p, timestamp, p.Payload[at:at+length], emit)
		}
		at += length
	}
}
