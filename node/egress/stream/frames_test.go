package stream

import (
	"bytes"
	"slices"
	"testing"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

// vp9 returns the packet for one spatial layer of a K-SVC picture. Its single data byte encodes the picture and the
// layer.
func vp9(timestamp uint32, spatial uint8, key, marker bool) *relay.Packet {
	const layered, begins, ends, inter, notUpward, interLayer = 0x20, 0x08, 0x04, 0x40, 0x01, 0x01
	head, indices := byte(layered|begins|ends), spatial<<1
	if !key {
		head |= inter | notUpward
	} else if spatial > 0 {
		indices |= interLayer
	}
	p := relay.NewPacket()
	p.Timestamp, p.Marker, p.Payload = timestamp, marker, []byte{head, indices, 0, byte(timestamp)<<4 | spatial}
	codec.NewInspector("video/VP9").Inspect(p)
	return p
}

// keyframeCounter is a relay.Source that counts keyframe requests.
type keyframeCounter struct{ requests int }

func (*keyframeCounter) Demand(relay.LayerSet)  {}
func (c *keyframeCounter) Keyframe(uint8)       { c.requests++ }
func (*keyframeCounter) Resend(uint8, []uint16) {}

// A K-SVC recording contains the key pictures plus the frames of one layer. Frames that the encoder drops do not
// trigger a keyframe request, even though their pictures lack the marker bit.
func TestRecordsOneLayerOfKSVC(t *testing.T) {
	for spatial, want := range map[uint8][][]byte{
		2: {{0x10, 0x11, 0x12, 0xda, 1, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0xda}, {0x22}, {0x42}, {0x52}},
		1: {{0x10, 0x11, 0xd9, 1, 0, 0, 0, 1, 0, 0, 0, 0xd9}, {0x21}, {0x31}, {0x51}},
	} {
		now := int64(1e9)
		tr, source := track.New("TR_V", relay.Video, "video/VP9", track.WithClock(func() int64 { return now })), new(keyframeCounter)
		tr.SetSource(source)
		r := NewReader(tr, Options{Spatial: spatial}, now)
		var got [][]byte
		for seq, p := range []*relay.Packet{
			vp9(1, 0, true, false), vp9(1, 1, true, false), vp9(1, 2, true, true),
			vp9(2, 0, false, false), vp9(2, 1, false, false), vp9(2, 2, false, true),
			vp9(3, 0, false, false), vp9(3, 1, false, false),
			vp9(4, 2, false, true),
			vp9(5, 0, false, false), vp9(5, 1, false, false), vp9(5, 2, false, true),
		} {
			now = 1e9 + int64(p.Timestamp)*150e6
			p.Seq, p.Arrived = uint16(seq), now
			tr.Push(p)
			r.Read(now, func(f Frame) { got = append(got, f.Data) })
		}
		if !slices.EqualFunc(got, want, bytes.Equal) || source.requests > 0 {
			t.Errorf("layer %d: %d keyframe requests\ngot  %x\nwant %x", spatial, source.requests, got, want)
		}
		r.Close()
		tr.Close()
	}
}

// After a loss nothing is recorded until the next keyframe.
func TestLossWaitsForKeyframe(t *testing.T) {
	b := newBuilder(codec.VP9)
	var got []uint32
	for i, tc := range []struct{ key, lost bool }{{false, false}, {true, false}, {false, false}, {false, true}, {false, false}, {true, false}} {
		p := vp9(uint32(i), 0, tc.key, true)
		b.add(p, tc.lost, true, func(f Frame) { got = append(got, f.Timestamp) })
		p.Release()
	}
	if want := []uint32{1, 2, 5}; !slices.Equal(got, want) {
		t.Errorf("recorded %v, want %v", got, want)
	}
}

// A RED packet fills the gap before it without duplicating frames that were already received.
func TestRedundantAudio(t *testing.T) {
	b := newBuilder(codec.RED)
	var got []uint32
	for _, tc := range []struct {
		timestamp uint32
		lost      bool
	}{{960, false}, {1920, false}, {3840, true}} {
		p := relay.NewPacket()
		p.Timestamp, p.PayloadType = tc.timestamp, codec.REDPayloadType
		// Two older blocks of one byte each, 1920 and 960 samples back (RFC 2198 section 3).
		p.Payload = []byte{0x80 | 111, 1920 >> 6, 1920 << 2 & 0xff, 1, 0x80 | 111, 960 >> 6, 960 << 2 & 0xff, 1, 111, 'a', 'b', 'c'}
		b.add(p, tc.lost, false, func(f Frame) {
			got = append(got, f.Timestamp)
			if want := map[uint32]string{2880: "b"}[f.Timestamp]; want != "" && string(f.Data) != want {
				t.Errorf("%d has %q", f.Timestamp, f.Data)
			}
		})
		p.Release()
	}
	if want := []uint32{960, 1920, 2880, 3840}; !slices.Equal(got, want) {
		t.Errorf("recorded %v, want %v", got, want)
	}
}
