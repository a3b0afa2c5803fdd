package av

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp/codecs"
)

func unhex(text string) []byte {
	b, _ := hex.DecodeString(text)
	return b
}

// Parameter sets from x264, for 320x180 unless the name says otherwise.
var (
	spsBaseline   = unhex("6742c00cd901419f9f011000000300100000030320f142a480")
	sps640        = unhex("6742c01ed900a02ff97011000003000100000300320f162e48")
	spsHigh       = unhex("6764000cacb202833f3e0220000003002000000641e28549")
	spsReordered  = unhex("6764000cacd941419f9f011000000300100000030320f1429960")
	sps422        = unhex("677a000cbcb202833f1b80880000030008000003019078a15240")
	sps10Bit      = unhex("676e000ca6cb202833f3e022000003000200000300641e285490")
	spsInterlaced = unhex("67640015ace4050cfc98088000000300800000190f8a1524")
	pps           = unhex("68ce0fc8")

	idrSlice = unhex("65888421")
	pSlice   = unhex("419a2010")
	bSlice   = unhex("019e4110")
)

func annexB(nals ...[]byte) (b []byte) {
	for _, nal := range nals {
		b = slices.Concat(b, startCode, nal)
	}
	return b
}

func TestObstacle(t *testing.T) {
	for _, tt := range []struct {
		name   string
		sps    []byte
		second Frame
		want   string
	}{
		{"baseline", spsBaseline, Frame{PTS: 2, DTS: 2, Data: annexB(pSlice)}, ""},
		{"high without B-frames", spsHigh, Frame{PTS: 2, DTS: 2, Data: annexB(pSlice)}, ""},
		{"a clock that steps back", spsHigh, Frame{PTS: -1, DTS: -1, Data: annexB(pSlice)}, ""},
		{"reordering in the SPS", spsReordered, Frame{}, "B-frames"},
		{"a B-slice", spsHigh, Frame{PTS: 2, DTS: 2, Data: annexB(bSlice)}, "B-frames"},
		{"reordered timestamps", spsHigh, Frame{PTS: 0, DTS: 2, Data: annexB(pSlice)}, "B-frames"},
		{"4:2:2", sps422, Frame{}, "4:2:0"},
		{"10 bits", sps10Bit, Frame{}, "8-bit"},
		{"interlaced", spsInterlaced, Frame{}, "interlaced"},
		{"back to baseline", spsReordered, Frame{PTS: 2, DTS: 2, Data: annexB(spsBaseline, idrSlice)}, "B-frames"},
	} {
		var p H264Parser
		s := &Stream{Video: true, Tag: TagH264}
		p.Parse(Frame{Stream: s, PTS: 1, DTS: 1, Data: annexB(tt.sps, pps, idrSlice)})
		tt.second.Stream = s
		p.Parse(tt.second)
		if got := p.Obstacle(); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestParameterSetsPrecedeEveryKeyframe(t *testing.T) {
	record := slices.Concat([]byte{1, 66, 0, 30, 0xfd, 0xe1, 0, byte(len(spsBaseline))}, spsBaseline, []byte{1, 0, 4}, pps)
	s := &Stream{Video: true, Tag: TagH264, Config: record}
	var p H264Parser
	var formats []*Stream
	for i, tt := range []struct{ in, want [][]byte }{
		{[][]byte{{9, 0xf0}, {6, 5, 0}, idrSlice}, [][]byte{spsBaseline, pps, idrSlice}},
		{[][]byte{pSlice, {12, 0xff}}, [][]byte{pSlice}},
		{[][]byte{idrSlice}, [][]byte{spsBaseline, pps, idrSlice}},
		{[][]byte{sps640, pps}, nil},
		{[][]byte{idrSlice}, [][]byte{sps640, pps, idrSlice}},
	} {
		var data []byte
		for _, nal := range tt.in {
			data = append(append(data, 0, byte(len(nal))), nal...)
		}
		f, _, ok := p.Parse(Frame{Stream: s, Data: data})
		if !bytes.Equal(f.Data, annexB(tt.want...)) || f.Key != (len(tt.want) == 3) {
			t.Errorf("frame %d is %x, key %v", i, f.Data, f.Key)
		}
		if ok {
			formats = slices.Compact(append(formats, f.Stream))
		}
	}
	if len(formats) != 2 || formats[0].Width != 320 || formats[0].Height != 180 || formats[1].Width != 640 {
		t.Errorf("formats are %+v", formats)
	}
}

// An independent depacketizer restores frames of every size around the packet boundaries.
func TestSplit(t *testing.T) {
	for size := 1; size < 3*MaxPayloadSize; size++ {
		body := bytes.Repeat([]byte{0x88}, size)
		for _, tt := range []struct {
			codec Codec
			frame []byte
			join  interface{ Unmarshal([]byte) ([]byte, error) }
		}{
			{H264, annexB(spsHigh, pps, append([]byte{0x65}, body...), idrSlice), new(codecs.H264Packet)},
			{H264, annexB(append([]byte{0x41, 0x9a}, body...)), new(codecs.H264Packet)},
			{VP8, body, new(codecs.VP8Packet)},
		} {
			var got []byte
			ended := false
			(&Packetizer{Codec: tt.codec}).Split(tt.frame, func(payload []byte, last bool) {
				part, err := tt.join.Unmarshal(payload)
				if err != nil || len(payload) > MaxPayloadSize || ended {
					t.Fatalf("%s of %d bytes: payload of %d bytes, after the last: %v, error: %v", tt.codec, size, len(payload), ended, err)
				}
				got, ended = append(got, part...), last
			})
			if !ended || !bytes.Equal(got, tt.frame) {
				t.Fatalf("%s of %d bytes is not restored", tt.codec, size)
			}
		}
	}
}

func TestSplitDoesNotAllocate(t *testing.T) {
	p, frame := &Packetizer{Codec: H264}, annexB(spsHigh, pps, bytes.Repeat([]byte{0x65}, 9000))
	if n := testing.AllocsPerRun(10, func() { p.Split(frame, func([]byte, bool) {}) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestTicksAfterAYear(t *testing.T) {
	if got := Ticks(365*24*time.Hour+time.Second/3, 90000); got != 365*24*3600*90000+30000 {
		t.Error(got)
	}
}

func FuzzH264(f *testing.F) {
	f.Add([]byte{}, annexB(spsHigh, pps, idrSlice))
	f.Add(slices.Concat([]byte{1, 66, 0, 30, 0xfc, 0xe1, 0, byte(len(spsHigh))}, spsHigh, []byte{1, 0, 4}, pps), append([]byte{4}, idrSlice...))
	f.Fuzz(func(t *testing.T, config, data []byte) {
		frame, _, _ := new(H264Parser).Parse(Frame{Stream: &Stream{Config: config}, Data: data})
		(&Packetizer{Codec: H264}).Split(frame.Data, func(payload []byte, _ bool) {
			if len(payload) == 0 || len(payload) > MaxPayloadSize {
				t.Fatalf("payload of %d bytes", len(payload))
			}
		})
	})
}
