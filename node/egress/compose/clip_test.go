package compose

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"image"
	"image/jpeg"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/encoded"
	"maille/node/egress/file"
	"maille/relay/codec"
)

// output runs a program of ffmpeg's and returns its output.
func output(t *testing.T, program string, args ...string) []byte {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, append([]string{"-v", "error"}, args...)...).Output()
	if err != nil {
		t.Fatalf("%s %v: %v", program, args, err)
	}
	return out
}

// noteAt returns a sample of track 9, which holds the notes.
func noteAt(at time.Duration, n file.Note) file.Sample {
	b, _ := json.Marshal(n)
	return file.Sample{Track: 9, Time: at, Data: b}
}

// clipLog is a Live that lists the start and the length of each clip.
type clipLog struct {
	discardLive
	clips []string
}

func (l *clipLog) Video(_ context.Context, _ string, from, length time.Duration) error {
	l.clips = append(l.clips, fmt.Sprint(from, "+", length))
	return nil
}

// Tiles move, a camera switches layers and a still screen share appears, each at the right frame. None of that disturbs
// the frame rate or the keyframe interval.
func TestScenesWithinClips(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	encoded.Need(t)
	const fps, length = 15, 4 * time.Second
	keyframe := func(color, size string) []byte {
		return encoded.Frames(t, "video/VP8", "color="+color+":s="+size+",format=yuv420p", "-frames:v", "1")[0].Data
	}
	white, black, gray := keyframe("white", "160x90"), keyframe("black", "160x90"), keyframe("gray", "320x180")
	cameras := []file.Participant{{Identity: "ann", Name: "Ann", Camera: "ann"}, {Identity: "bob", Name: "Bob", Camera: "bob"}}
	sharing := []file.Participant{cameras[0], {Identity: "bob", Name: "Bob", Camera: "bob", Screen: "screen"}}
	frame := func(track int, at time.Duration, data []byte) file.Sample {
		return file.Sample{Track: track, Time: at * time.Millisecond, Key: true, Data: data}
	}
	p := &file.Chunk{End: length, Tracks: []file.Track{{Number: 9, Codec: file.Notes}}, Samples: []file.Sample{
		noteAt(0, file.Note{Participants: &cameras, Speaker: &cameras[0].Identity}), frame(1, 0, white), frame(2, 0, black),
		noteAt(600*time.Millisecond, file.Note{Speaker: &cameras[1].Identity}),
		frame(2, 800, gray), // the higher layer
		noteAt(1600*time.Millisecond, file.Note{Participants: &sharing}), frame(3, 1600, white),
		frame(3, 3000, black), // the next slide
	}}
	for i, name := range []string{"ann", "bob", "screen"} {
		p.Tracks = append(p.Tracks, file.Track{Number: i + 1, UID: uint64(i + 10), Name: name, Codec: codec.VP8, Width: 160, Height: 90})
	}
	dir, live := t.TempDir(), new(clipLog)
	if _, err := Run(t.Context(), slices.Values([]*file.Chunk{p}), Options{
		Dir: dir, Name: "a.mp4", End: func() time.Duration { return length }, Live: live,
		Video:   &Video{Width: 320, Height: 180, FPS: fps, KeyframeInterval: fps, Bitrate: 200, Profile: "main", Layout: "speaker"},
		Skipped: func(sid string, err error) { t.Errorf("skipped %s: %v", sid, err) },
	}); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(live.clips); got != "[0s+2s 2s+2s]" {
		t.Errorf("the clips are %s", got)
	}
	path := filepath.Join(dir, "a.mp4")
	var large, want []byte
	for _, luma := range output(t, "ffmpeg", "-i", path, "-vf", "crop=2:2:120:90,scale=1:1", "-pix_fmt", "gray", "-f", "rawvideo", "-") {
		large = append(large, "bgw"[luma/86])
	}
	for _, part := range []struct {
		shade  string
		frames int
	}{{"w", 9}, {"b", 3}, {"g", 12}, {"w", 21}, {"b", 15}} {
		want = append(want, strings.Repeat(part.shade, part.frames)...)
	}
	// A slow machine may show only every other frame of the second clip, which delays the slide.
	if delayed := slices.Concat(want[:45], []byte("w"), want[46:]); !bytes.Equal(large, want) && !bytes.Equal(large, delayed) {
		t.Errorf("the large tile is black, gray or white in the frames\n%s, want\n%s", large, want)
	}
	report := output(t, "ffprobe", "-show_entries", "stream=r_frame_rate,avg_frame_rate:packet=flags", "-of", "csv=p=0", path)
	lines := strings.Fields(string(report))
	if got := lines[len(lines)-1]; got != "15/1,15/1" {
		t.Errorf("the frame rate is %s", got)
	}
	for i, flags := range lines[:len(lines)-1] {
		if key := flags[0] == 'K'; key != (i%fps == 0) {
			t.Errorf("frame %d: keyframe is %v", i, key)
		}
	}

	still, err := Still(t.Context(), path, 23, 101, 101) // the last gray frame
	if err != nil {
		t.Fatal(err)
	}
	m, err := jpeg.Decode(bytes.NewReader(still))
	if err != nil || m.Bounds().Max != image.Pt(101, 101) {
		t.Fatalf("the image is not a JPEG of 101 by 101 pixels: %v", err)
	}
	luma := m.(*image.YCbCr)
	if bar, tile := luma.YCbCrAt(38, 10).Y, luma.YCbCrAt(38, 50).Y; bar > 10 || tile/86 != 1 {
		t.Errorf("the image has brightness %d above the video and %d in the large tile", bar, tile)
	}
}

// Clips end on the keyframe schedule, and return to it after one has ended early.
func TestClipEnds(t *testing.T) {
	for _, tc := range []struct {
		live                  Live
		interval, start, want int
	}{
		{nil, 0, 0, 500},
		{nil, 75, 0, 450},
		{nil, 75, 100, 150},
		{discardLive{}, 25, 50, 100},
		{discardLive{}, 100, 100, 200},
	} {
		f := newCompositor(t.Context(), Options{Live: tc.live, From: 40 * time.Second, Video: &Video{FPS: 25, KeyframeInterval: tc.interval}})
		if f.start += tc.start; f.clipEnd() != 1000+tc.want {
			t.Errorf("%+v: the clip ends at %d", tc, f.clipEnd()-1000)
		}
	}
}
