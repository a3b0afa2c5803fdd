package compose

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/node/egress/file"
	"maille/relay/codec"
)

func TestVideoPassthrough(t *testing.T) {
	reels := func(c codec.Codec, resized bool, n int) (out []*videoTrack) {
		for range n {
			out = append(out, &videoTrack{track: file.Track{Codec: c}, resized: resized})
		}
		return out
	}
	for _, tc := range []struct {
		keep  Keep
		reels []*videoTrack
		want  bool
	}{
		{KeepH264, reels(codec.H264, false, 1), true},
		{KeepH264, reels(codec.H264, true, 1), false},
		{KeepH264, reels(codec.H264, false, 2), false},
		{KeepH264, reels(codec.VP8, false, 1), false},
		{KeepNone, reels(codec.H264, false, 1), false},
		{KeepAll, reels(codec.H265, true, 2), true},
	} {
		s := &single{opts: Video{Keep: tc.keep}, tracks: tc.reels}
		if got := s.kept(); got != tc.want {
			t.Errorf("%+v: kept is %v", tc, got)
		}
	}
}

// A participant who rejoins with a different codec, and then with the first one again, is visible throughout.
func TestWhenTracksAreShown(t *testing.T) {
	a, b := new(videoTrack), new(videoTrack)
	s := &single{shown: []span{{a, 0}, {b, 2 * time.Second}, {a, 5 * time.Second}}}
	if got, want := s.when(a), "gte(t,0.000)*lt(t,2.000)+gte(t,5.000)"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := s.when(b), "gte(t,2.000)*lt(t,5.000)"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// probe returns the codecs and the video resolution of a file.
func probe(t *testing.T, path string) (out string) {
	t.Helper()
	text, err := exec.CommandContext(t.Context(), "ffprobe", "-v", "error", "-show_streams", "-of", "json", path).Output()
	var file struct {
		Streams []struct {
			Codec         string `json:"codec_name"`
			Width, Height int
		}
	}
	if err == nil {
		err = json.Unmarshal(text, &file)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range file.Streams {
		if out += " " + s.Codec; s.Width > 0 {
			out += fmt.Sprintf(" %dx%d", s.Width, s.Height)
		}
	}
	return out
}

// A single participant whose camera turns on after two seconds is converted to a widely playable MP4.
func TestSingleAsMP4(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("slow")
	}
	encoded.Need(t)
	const late, length = 2 * time.Second, 6 * time.Second
	for _, tc := range []struct{ mime, want string }{
		{"video/VP8", " h264 960x720 aac"},
		{"video/VP9", " h264 960x720 aac"},
		{"video/H264", " h264 320x240 aac"},
		{"", " aac"},
	} {
		p := &file.Chunk{Tracks: []file.Track{{Number: 1, Codec: codec.Opus}}, End: length}
		for _, s := range encoded.Frames(t, "audio/opus", "aevalsrc='if(lt(mod(t+0.5,1),0.2),0.5*sin(2*PI*1000*t),0)':s=48000", "-t", "6") {
			p.Samples = append(p.Samples, file.Sample{Track: 1, Time: s.At, Key: true, Data: s.Data})
		}
		if tc.mime != "" {
			camera := file.Track{Number: 2, Codec: codec.Of(tc.mime)}
			for i, s := range encoded.Frames(t, tc.mime, "color=black:s=320x240:r=25,drawbox=enable='lt(mod(t+0.5,1),0.199)':color=white:t=fill,format=yuv420p", "-t", "4") {
				if i == 0 {
					if err := camera.Describe(s.Data); err != nil {
						t.Fatal(err)
					}
				}
				p.Samples = append(p.Samples, file.Sample{Track: 2, Time: late + s.At, Key: i%25 == 0, Data: s.Data})
			}
			p.Tracks = append(p.Tracks, camera)
		}
		dir := t.TempDir()
		end, err := Run(t.Context(), func(yield func(*file.Chunk) bool) { yield(p) }, Options{
			Dir: dir, Name: "ann.mp4", End: func() time.Duration { return length }, Audio: &Audio{Codec: "aac", Bitrate: 128, Rate: 48000},
			Video: &Video{Width: 960, Height: 720, FPS: 25, Bitrate: 1000, Profile: "main", Single: true, Turn: true, Keep: KeepH264},
		})
		if err != nil || end != length {
			t.Errorf("%s: %v %v", tc.mime, end, err)
			continue
		}
		path := filepath.Join(dir, "ann.mp4")
		if got := probe(t, path); got != tc.want {
			t.Errorf("%s becomes%s, want%s", tc.mime, got, tc.want)
		}
		if off := encoded.Length(t, path) - length; off.Abs() > 100*time.Millisecond {
			t.Errorf("%s: off by %v", tc.mime, off)
		}
		tones := encoded.Tones(t, path)
		if len(tones) != 6 {
			t.Errorf("%s: tones at %v", tc.mime, tones)
			continue
		}
		if tc.mime == "" {
			continue
		}
		flashes := encoded.Flashes(t, path)
		if len(flashes) != 4 {
			t.Errorf("%s: flashes at %v", tc.mime, flashes)
			continue
		}
		for i, at := range flashes {
			if off := at - tones[i+2]; off.Abs() > 40*time.Millisecond {
				t.Errorf("%s: audio and video are %v apart: %v %v", tc.mime, off, tones, flashes)
			}
		}
	}
}
