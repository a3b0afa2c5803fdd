package file

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/abema/go-mp4"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/av1"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/vp9"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"
	"github.com/pion/rtp/codecs/av1/obu"

	"maille/relay/codec"
)

// ErrNoKeyframe is returned for a sample that lacks the parameters needed to decode its track.
var ErrNoKeyframe = errors.New("file: not a keyframe with parameters")

// opusDelay is the pre-skip of libopus at 48 kHz, in samples: 6.5 ms.
const opusDelay = 312

// Describe sets a track's dimensions and Private data from its first keyframe.
func (t *Track) Describe(keyframe []byte) error {
	switch t.Codec {
	case Notes:
		return nil
	case codec.Opus:
		t.Private = opusHead()
		return nil
	case codec.VP8:
		const head = 10 // frame tag, start code and size (RFC 6386 section 9.1)
		if len(keyframe) < head || keyframe[0]&1 != 0 {
			return ErrNoKeyframe
		}
		t.Width = int(binary.LittleEndian.Uint16(keyframe[6:]) & 0x3fff)
		t.Height = int(binary.LittleEndian.Uint16(keyframe[8:]) & 0x3fff)
		return nil
	}
	params, width, height, err := parameters(t.Codec, keyframe)
	if err != nil {
		return err
	}
	if t.Width == 0 || t.Codec != codec.VP9 { // a VP9 keyframe may describe only the lowest layer
		t.Width, t.Height = width, height
	}
	if name := configBox[t.Codec]; name != "" {
		t.Private, err = box(params, name)
	}
	return err
}

// configBox names, for each codec, the MP4 box whose payload doubles as Matroska's CodecPrivate.
var configBox = map[codec.Codec]string{codec.H264: "avcC", codec.H265: "hvcC", codec.AV1: "av1C"}

// opusHead returns the identification header of RFC 7845 section 5.1. It declares two channels; decoders upmix mono
// packets.
func opusHead() []byte {
	b := append([]byte("OpusHead"), 1, 2)
	b = binary.LittleEndian.AppendUint16(b, opusDelay)
	b = binary.LittleEndian.AppendUint32(b, 48000)
	return append(b, 0, 0, 0)
}

// parameters extracts the MP4 codec parameters and the frame size from a keyframe.
func parameters(c codec.Codec, keyframe []byte) (p codecs.Codec, width, height int, err error) {
	switch c {
	case codec.Opus:
		return &codecs.Opus{ChannelCount: 2}, 0, 0, nil
	case codec.VP9:
		var h vp9.Header
		if err := h.Unmarshal(keyframe); err != nil || h.ColorConfig == nil {
			return nil, 0, 0, ErrNoKeyframe
		}
		return &codecs.VP9{
			Width: h.Width(), Height: h.Height(), Profile: h.Profile, BitDepth: h.ColorConfig.BitDepth,
			ChromaSubsampling: h.ChromaSubsampling(), ColorRange: h.ColorConfig.ColorRange,
		}, h.Width(), h.Height(), nil
	case codec.AV1:
		return av1Parameters(keyframe)
	case codec.H264, codec.H265:
		var units h264.AVCC
		if err := units.Unmarshal(keyframe); err != nil {
			return nil, 0, 0, err
		}
		if c == codec.H264 {
			return h264Parameters(units)
		}
		return h265Parameters(units)
	}
	return nil, 0, 0, fmt.Errorf("file: codec %d is not supported in MP4", c)
}

// av1Parameters reads the sequence header. It splits the keyframe into OBUs itself, because mediacommon rejects the
// extension header that OBUs have in a layered stream (AV1 bitstream specification, section 5.3.3).
func av1Parameters(keyframe []byte) (codecs.Codec, int, int, error) {
	for rest := keyframe; len(rest) > 0; {
		header, err := obu.ParseOBUHeader(rest)
		if err != nil || !header.HasSizeField {
			break
		}
		size, n, err := obu.ReadLeb128(rest[header.Size():])
		if rest = rest[header.Size()+int(n):]; err != nil || size > uint(len(rest)) {
			break
		}
		if header.Type == obu.OBUSequenceHeader {
			unit := append((&obu.Header{Type: obu.OBUSequenceHeader}).Marshal(), rest[:size]...)
			var h av1.SequenceHeader
			if err := h.Unmarshal(unit); err != nil {
				return nil, 0, 0, err
			}
			return &codecs.AV1{SequenceHeader: unit}, h.Width(), h.Height(), nil
		}
		rest = rest[size:]
	}
	return nil, 0, 0, ErrNoKeyframe
}

func h264Parameters(units [][]byte) (codecs.Codec, int, int, error) {
	var out codecs.H264
	for _, u := range units {
		switch h264.NALUType(u[0] & 0x1f) {
		case h264.NALUTypeSPS:
			out.SPS = u
		case h264.NALUTypePPS:
			out.PPS = u
		}
	}
	var sps h264.SPS
	if out.PPS == nil || sps.Unmarshal(out.SPS) != nil {
		return nil, 0, 0, ErrNoKeyframe
	}
	return &out, sps.Width(), sps.Height(), nil
}

func h265Parameters(units [][]byte) (codecs.Codec, int, int, error) {
	var out codecs.H265
	for _, u := range units {
		switch h265.NALUType(u[0] >> 1 & 0x3f) {
		case h265.NALUType_VPS_NUT:
			out.VPS = u
		case h265.NALUType_SPS_NUT:
			out.SPS = u
		case h265.NALUType_PPS_NUT:
			out.PPS = u
		}
	}
	var sps h265.SPS
	if out.VPS == nil || out.PPS == nil || sps.Unmarshal(out.SPS) != nil {
		return nil, 0, 0, ErrNoKeyframe
	}
	return &out, sps.Width(), sps.Height(), nil
}

// box returns the MP4 description of a codec: either the whole stsd box or the payload of a box inside it.
func box(params codecs.Codec, name string) ([]byte, error) {
	var b seekablebuffer.Buffer
	err := fmp4.Init{Tracks: []*fmp4.InitTrack{{ID: 1, TimeScale: timescale, Codec: params}}}.Marshal(&b)
	if err != nil {
		return nil, err
	}
	r := bytes.NewReader(b.Bytes())
	path := mp4.BoxPath{
		mp4.BoxTypeMoov(), mp4.BoxTypeTrak(), mp4.BoxTypeMdia(), mp4.BoxTypeMinf(), mp4.BoxTypeStbl(), mp4.BoxTypeStsd(),
	}
	if name != "stsd" {
		path = append(path, mp4.BoxTypeAny(), mp4.StrToBoxType(name))
	}
	found, err := mp4.ExtractBox(r, nil, path)
	if err != nil || len(found) == 0 {
		return nil, fmt.Errorf("file: no %s box: %w", name, err)
	}
	at := found[0]
	if name == "stsd" {
		return b.Bytes()[at.Offset : at.Offset+at.Size], nil
	}
	return b.Bytes()[at.Offset+at.HeaderSize : at.Offset+at.Size], nil
}
