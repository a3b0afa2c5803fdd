package compose

import (
	"encoding/binary"
	"encoding/json"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"maille/bench/encoded"
	"maille/node/egress/file"
	"maille/relay/codec"
)

// cameraOf returns a VP8 track and its samples, which spoil may change.
func cameraOf(t *testing.T, number int, name string, frames []encoded.Frame, spoil func([]byte) []byte) (file.Track, []file.Sample) {
	track := file.Track{Number: number, UID: uint64(10 + number), Name: name, Codec: codec.VP8}
	if err := track.Describe(frames[0].Data); err != nil {
		t.Fatal(err)
	}
	var out []file.Sample
	for i, f := range frames {
		out = append(out, file.Sample{Track: number, Time: f.At, Key: i == 0, Data: spoil(slices.Clone(f.Data))})
	}
	return track, out
}

// Whatever one guest publishes, the composite shows the other participant.
func TestUndecodableTrackIsLeftOut(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	encoded.Need(t)
	frames := encoded.Frames(t, "video/VP8", "color=black:s=64x48:r=5,drawbox=enable='gte(t,0.4)':color=white:t=fill,format=yuv420p", "-t", "1")
	random := rand.NewChaCha8([32]byte{})
	sized := func(w, h uint16) func([]byte) []byte {
		return func(b []byte) []byte {
			if b[0]&1 == 0 {
				binary.LittleEndian.PutUint16(b[6:], w)
				binary.LittleEndian.PutUint16(b[8:], h)
			}
			return b
		}
	}
	noise := func(b []byte) []byte { _, _ = random.Read(b); return b }
	for _, tc := range []struct {
		name  string
		codec codec.Codec
		spoil func([]byte) []byte
	}{
		{"VP9 noise", codec.VP9, noise},
		{"huge", codec.VP8, sized(16383, 16383)},
		{"narrow", codec.VP8, sized(16383, 1)},
	} {
		participants := []file.Participant{{Identity: "ann", Camera: "TR_ann"}, {Identity: "guest", Camera: "TR_guest"}}
		speaker := "ann"
		note, _ := json.Marshal(file.Note{Participants: &participants, Speaker: &speaker})
		ann, good := cameraOf(t, 1, "TR_ann", frames, slices.Clone)
		guest, bad := cameraOf(t, 2, "TR_guest", frames, tc.spoil)
		guest.Codec = tc.codec
		p := &file.Chunk{
			Tracks: []file.Track{ann, guest, {Number: 3, Codec: file.Notes}}, End: time.Second,
			Samples: slices.Concat([]file.Sample{{Track: 3, Data: note}}, good, bad),
		}
		dir := t.TempDir()
		_, err := Run(t.Context(), func(yield func(*file.Chunk) bool) { yield(p) }, Options{
			Dir: dir, Name: "room.mp4", End: func() time.Duration { return time.Second },
			Video: &Video{Width: 320, Height: 180, FPS: 6, Bitrate: 100, Profile: "main", Layout: "speaker"},
		})
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
		} else if flashes := encoded.Flashes(t, filepath.Join(dir, "room.mp4")); len(flashes) != 1 {
			t.Errorf("%s: Ann's video turns white at %v", tc.name, flashes)
		}
	}
}

// A publisher cannot make the compositor buffer frames without limit, or start ffmpeg for every frame.
func TestCostOfOnePublisherIsLimited(t *testing.T) {
	f := newCompositor(t.Context(), Options{Dir: filepath.Join(t.TempDir(), "missing"), Video: &Video{Width: 320, Height: 180, FPS: 30}})
	track := file.Track{Number: 1, Name: "TR_guest", Codec: codec.VP8}
	for i := range 10 {
		key := []byte{0, 0, 0, 0x9d, 1, 0x2a, 32 + byte(i%2)*32, 0, 48, 0} // alternates between portrait and landscape
		if err := f.addFrame(track, file.Sample{Track: 1, Time: time.Duration(i) * 40 * time.Millisecond, Key: true, Data: key}); err != nil {
			t.Fatalf("frame %d was rendered: %v", i, err)
		}
	}
	for range 2 * maxBufferFrames {
		if err := f.addFrame(track, file.Sample{Track: 1, Time: time.Second, Data: []byte{1}}); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(f.buffers["TR_guest"].samples); n > maxBufferFrames {
		t.Errorf("%d frames are buffered", n)
	}
}
