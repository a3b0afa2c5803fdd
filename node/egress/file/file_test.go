package file

import (
	"bytes"
	"io"
	"reflect"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/relay/codec"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const ms = time.Millisecond

func TestPieceRoundTrip(t *testing.T) {
	want := &Chunk{
		Tracks: []Track{
			{Number: 1, UID: 7, Name: "Ann microphone", Codec: codec.Opus, Private: opusHead()},
			{Number: 2, UID: 1 << 63, Name: "Ann camera", Codec: codec.H264, Width: 1280, Height: 720, Private: []byte{1, 2}},
			{Number: 3, UID: 9, Codec: Notes},
		},
		Samples: []Sample{{1, time.Hour, true, []byte("a")}, {2, time.Hour + 20*ms, false, []byte("b")}, {3, time.Hour + 40*time.Second, true, []byte("{}")}},
		End:     time.Hour + 50*time.Second,
	}
	var b bytes.Buffer
	if err := want.Write(&b); err != nil {
		t.Fatal(err)
	}
	whole := b.Bytes()
	got, err := ReadChunk(bytes.NewReader(whole))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v\ngot  %+v\nwant %+v", err, got, want)
	}
	for n := range len(whole) { // a truncated chunk must never cause a panic
		_, _ = ReadChunk(bytes.NewReader(whole[:n]))
	}
}

func TestPacketTime(t *testing.T) {
	for _, tc := range []struct {
		packet []byte
		want   time.Duration
	}{
		{nil, 0},
		{[]byte{0x08}, 20 * ms},
		{[]byte{0x18}, 60 * ms},
		{[]byte{0x68}, 20 * ms},
		{[]byte{0xe0}, 5 * ms / 2},
		{[]byte{0xf8}, 20 * ms},
		{[]byte{0xf9}, 40 * ms},
		{[]byte{0xfb, 3}, 60 * ms},
	} {
		if got := PacketTime(tc.packet); got != tc.want {
			t.Errorf("%x: %v, want %v", tc.packet, got, tc.want)
		}
	}
}

// For any packet timing, the output has no gaps and each packet stays close to its timestamp.
func TestGapFiller(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p gapFiller
		at, written := time.Duration(0), time.Duration(0)
		for range rapid.IntRange(1, 50).Draw(t, "packets") {
			at += time.Duration(rapid.IntRange(10, 100).Draw(t, "ms")) * ms
			packet := []byte{0x08, 1} // 20 ms of speech
			err := p.add(at, packet, func(b []byte) error {
				if p.at != written {
					t.Fatalf("a gap from %v to %v", written, p.at)
				}
				if b[0] == packet[0] && (p.at-at).Abs() >= tolerance {
					t.Fatalf("the packet of %v is at %v", at, p.at)
				}
				written += PacketTime(b)
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestKindFor(t *testing.T) {
	of := func(codecs ...codec.Codec) (out []Track) {
		for _, c := range codecs {
			out = append(out, Track{Codec: c})
		}
		return out
	}
	for _, tc := range []struct {
		wish   Kind
		tracks []Track
		want   Kind
	}{
		{Any, of(codec.Opus), Ogg},
		{MP4, of(codec.Opus), MP4},
		{Any, of(codec.Opus, codec.VP8), WebM},
		{MP4, of(codec.Opus, codec.VP8), WebM},
		{MP4, of(codec.Opus, codec.AV1), MP4},
		{Any, of(codec.Opus, codec.H264), MP4},
		{Ogg, of(codec.H265), MP4},
		{Any, of(codec.VP8, codec.H264), MKV},
	} {
		if got := KindFor(tc.wish, tc.tracks); got != tc.want {
			t.Errorf("%v as %q: %s, want %s", tc.tracks, tc.wish, got, tc.want)
		}
	}
}

// livekit-client always publishes AV1 with layers, so each frame has an OBU extension header.
func TestDescribesLayeredAV1(t *testing.T) {
	sequenceHeader := []byte{0x0a, 0x0b, 0x00, 0x00, 0x00, 0x04, 0x3c, 0xfe, 0xcc, 0xda, 0xf9, 0x00, 0x40} // libaom, 320x180
	frame := []byte{0x36, 0x08, 2, 0xaa, 0xbb}                                                             // OBU_FRAME of spatial layer 1
	keyframe := append(sequenceHeader, frame...)
	track := Track{Codec: codec.AV1}
	if err := track.Describe(keyframe); err != nil || track.Width != 320 || track.Height != 180 || len(track.Private) == 0 {
		t.Errorf("%+v, %v", track, err)
	}
	for _, broken := range [][]byte{frame, sequenceHeader[:1], sequenceHeader[:5], frame[:1], nil} {
		if err := (&Track{Codec: codec.AV1}).Describe(broken); err == nil {
			t.Errorf("%x is described", broken)
		}
	}
}

// The silence that stands in for a muted microphone is in time order with the video, however long it lasts.
func TestLongMuteIsInterleaved(t *testing.T) {
	tracks := []Track{
		{Number: 1, UID: 1, Codec: codec.Opus}, {Number: 2, UID: 3, Codec: codec.VP8, Width: 2, Height: 2},
	}
	var samples []Sample
	for at := time.Duration(0); at <= time.Minute; at += time.Second {
		samples = append(samples, Sample{Track: 2, Time: at, Key: true, Data: []byte{0}})
		if at%time.Minute == 0 {
			samples = append(samples, Sample{Track: 1, Time: at, Key: true, Data: []byte{0xf8, 0}})
		}
	}
	var body bytes.Buffer
	joined, err := Join(slices.Values(samples), tracks, WebM, time.Minute, &body)
	if err != nil {
		t.Fatal(err)
	}
	read, err := ReadChunk(io.MultiReader(bytes.NewReader(joined.Head), &body))
	if err != nil || len(read.Samples) != 61+3001 {
		t.Fatalf("%d samples: %v", len(read.Samples), err)
	}
	var latest time.Duration
	for _, s := range read.Samples {
		latest = max(latest, s.Time)
		if latest-s.Time > 3*Late || latest > time.Minute {
			t.Fatalf("a sample at %v follows one at %v", s.Time, latest)
		}
	}
}
