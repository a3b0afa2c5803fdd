package av

import "encoding/binary"

// MaxPayloadSize keeps an RTP packet within 1,200 bytes, with 12 bytes of header and 28 of header extensions.
const MaxPayloadSize = 1160

// Packetizer splits the frames of one encoding into RTP payloads, without allocating.
type Packetizer struct {
	Codec Codec

	pictureID uint16
	buffer    [MaxPayloadSize]byte
}

// Split calls emit for each payload of a frame. A payload is valid only during the call, and last is true for the final
// one. H.264 must come from an H264Parser. An Opus packet that does not fit is dropped.
func (p *Packetizer) Split(frame []byte, emit func(payload []byte, last bool)) {
	switch p.Codec {
	case H264:
		p.splitH264(frame, emit)
	case VP8:
		p.splitVP8(frame, emit)
	default:
		if len(frame) > 0 && len(frame) <= MaxPayloadSize {
			emit(frame, true)
		}
	}
}

// splitH264 implements packetization mode 1 of RFC 6184. Like browsers, it aggregates the parameter sets.
func (p *Packetizer) splitH264(frame []byte, emit func([]byte, bool)) {
	aggregate := p.buffer[:0]
	var slice []byte // held back until it is known whether it is the last
	for nal := range units(frame, 0) {
		kind := nal[0] & 0x1f
		isSet := (kind == nalSPS || kind == nalPPS) && slice == nil && len(nal) <= maxParameterSetSize
		if len(aggregate) > 0 && (!isSet || len(aggregate)+2+len(nal) > MaxPayloadSize) {
			emit(aggregate, false)
			aggregate = aggregate[:0]
		}
		if isSet {
			if len(aggregate) == 0 {
				aggregate = append(aggregate, nal[0]&0x60|nalSTAPA)
			}
			aggregate = append(binary.BigEndian.AppendUint16(aggregate, uint16(len(nal))), nal...)
			continue
		}
		p.splitSlice(slice, false, emit)
		slice = nal
	}
	p.splitSlice(slice, true, emit)
}

func (p *Packetizer) splitSlice(nal []byte, last bool, emit func([]byte, bool)) {
	if len(nal) <= MaxPayloadSize {
		if len(nal) > 0 {
			emit(nal, last)
		}
		return
	}
	const startBit, endBit = 0x80, 0x40
	flags := byte(startBit)
	for rest := nal[1:]; len(rest) > 0; flags = 0 {
		n := copy(p.buffer[2:], rest)
		if rest = rest[n:]; len(rest) == 0 {
			flags |= endBit
		}
		p.buffer[0], p.buffer[1] = nal[0]&0x60|nalFUA, flags|nal[0]&0x1f
		emit(p.buffer[:2+n], last && len(rest) == 0)
	}
}

// splitVP8 implements RFC 7741 section 4.2, with a 15-bit picture ID.
func (p *Packetizer) splitVP8(frame []byte, emit func([]byte, bool)) {
	const extended, startOfPartition, hasPictureID, longPictureID = 0x80, 0x10, 0x80, 0x8000
	p.pictureID++
	p.buffer[0], p.buffer[1] = extended|startOfPartition, hasPictureID
	binary.BigEndian.PutUint16(p.buffer[2:], longPictureID|p.pictureID)
	for len(frame) > 0 {
		n := copy(p.buffer[4:], frame)
		frame = frame[n:]
		emit(p.buffer[:4+n], len(frame) == 0)
		p.buffer[0] = extended
	}
}
