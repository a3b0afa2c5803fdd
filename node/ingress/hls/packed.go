package hls

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"github.com/asticode/go-astits"
)

// Packed audio (RFC 8216 section 3.4) has no container. Each segment has its timestamp in an ID3 tag, which ffmpeg ignores in a
// pipe. To stay in sync with separate video, such audio is wrapped in MPEG-TS.

const timestampOwner = "com.apple.streaming.transportStreamTimestamp\x00"

// cutID3 returns the data after a segment's ID3 tags, and the timestamp in them, or nil.
func cutID3(data []byte) (audio []byte, pts *astits.ClockReference) {
	const headerSize, footerFlag = 10, 0x10 // ID3v2.4.0 section 3.1
	for len(data) >= headerSize && bytes.HasPrefix(data, []byte("ID3")) {
		size := 0
		for _, b := range data[6:headerSize] {
			size = size<<7 | int(b&0x7f)
		}
		if data[5]&footerFlag != 0 {
			size += headerSize
		}
		size = min(headerSize+size, len(data))
		if _, value, _ := bytes.Cut(data[:size], []byte(timestampOwner)); len(value) >= 8 {
			pts = &astits.ClockReference{Base: int64(binary.BigEndian.Uint64(value) % (1 << 33))}
		}
		data = data[size:]
	}
	return data, pts
}

// streamTypeOf identifies the codec by the header of the first frame. ffmpeg treats E-AC-3 as a form of AC-3.
func streamTypeOf(audio []byte) astits.StreamType {
	switch {
	case bytes.HasPrefix(audio, []byte{0x0b, 0x77}):
		return astits.StreamTypeAC3Audio
	case len(audio) > 1 && audio[1]&0x06 != 0: // the MPEG layer, which is 0 in ADTS
		return astits.StreamTypeMPEG1Audio
	}
	return astits.StreamTypeADTS
}

// packedAudio wraps the segments of one period. The zero value is ready to use.
type packedAudio struct {
	muxer *astits.Muxer
	out   bytes.Buffer
}

// wrap returns a segment as MPEG-TS, which is valid until the next call.
func (p *packedAudio) wrap(ctx context.Context, data []byte) ([]byte, error) {
	const pid, audioStreamID, pesSize = 256, 0xc0, 32 << 10
	audio, pts := cutID3(data)
	if p.muxer == nil {
		p.muxer = astits.NewMuxer(ctx, &p.out)
		p.muxer.SetPCRPID(pid)
		if err := p.muxer.AddElementaryStream(astits.PMTElementaryStream{ElementaryPID: pid, StreamType: streamTypeOf(audio)}); err != nil {
			return nil, err
		}
	}
	p.out.Reset()
	for chunk := range slices.Chunk(audio, pesSize) {
		header := &astits.PESOptionalHeader{MarkerBits: 2}
		if pts != nil { // ffmpeg finds the frames, and counts on from the first
			header.PTSDTSIndicator, header.PTS, pts = astits.PTSDTSIndicatorOnlyPTS, pts, nil
		}
		pes := &astits.PESData{Header: &astits.PESHeader{StreamID: audioStreamID, OptionalHeader: header}, Data: chunk}
		if _, err := p.muxer.WriteData(&astits.MuxerData{PID: pid, PES: pes}); err != nil {
			return nil, err
		}
	}
	return p.out.Bytes(), nil
}
