package feed

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"
	"time"

	"maille/mesh"
	"maille/node/ingress/av"
	"maille/node/ingress/nut"
)

// counter makes ffmpeg produce 20 frames, 100 ms apart. The luma of frame n is 20+10n, and the top left corner is white.
const (
	counter = "-f lavfi -i color=s=128x64:r=10:d=2,geq=20+10*N:128:128,drawbox=w=16:h=16:c=white:t=fill -f lavfi -i sine=d=2:r=48000 " +
		"-c:v libx264 -qp 5 -sc_threshold 0 -b_strategy 0 "
	counterInterval = 100 * time.Millisecond
)

func encodeFile(t *testing.T, args, name string) []byte {
	t.Helper()
	dir := t.TempDir()
	failed := encode(t.Context(), dir, args+" "+name)
	data, err := os.ReadFile(filepath.Join(dir, name))
	if err := errors.Join(failed, err); err != nil {
		t.Fatal(err)
	}
	return data
}

// demuxed holds the frames of an input.
type demuxed struct{ audio, video frameSource }

func (d *demuxed) add(f av.Frame) error {
	if f.Stream.Video {
		d.video = append(d.video, f)
	} else {
		d.audio = append(d.audio, f)
	}
	return nil
}

// pull downloads the file "main" at full speed.
func pull(t *testing.T, files fstest.MapFS) (d demuxed) {
	t.Helper()
	server := httptest.NewServer(http.FileServerFS(files))
	defer server.Close()
	if err := URL(server.URL+"/main").read(t.Context(), testEnv(mesh.OS), nil, d.add); err != nil {
		t.Fatal(err)
	}
	return d
}

func pullFile(t *testing.T, data []byte) demuxed { return pull(t, fstest.MapFS{"main": {Data: data}}) }

func parsed(frames frameSource) (out frameSource) {
	var parser av.H264Parser
	for _, f := range frames {
		if f, _, ok := parser.Parse(f); ok {
			out = append(out, f)
		}
	}
	return out
}

// decode returns what the encoder would receive for the frames of one stream. If count is not 0, the input stays open, and decode
// waits for that many frames.
func decode(t *testing.T, frames frameSource, count int) (raw []av.Frame) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := &videoPipeline{in: frames[0].Stream, encoding: preset(hd, 30, 1).fit(frames[0].Stream)}
	feed := func(ctx context.Context, pipe io.Writer) error {
		w := nut.NewWriter(pipe, p.in)
		for _, f := range frames {
			f.PTS += timestampOffset
			_ = w.Write(f) // ffmpeg explains a failure
		}
		if count > 0 {
			<-ctx.Done()
		}
		return nil
	}
	err := process{args: p.decoderArgs(), feeders: []feeder{feed}}.run(ctx, nil, func(_ int, f av.Frame) error {
		if raw = append(raw, f); len(raw) == count {
			cancel()
		}
		return nil
	})
	if err != nil && !errors.Is(err, context.Canceled) {
		t.Fatalf("after %d frames: %v", len(raw), err)
	}
	return raw
}

// numbers describes decoded frames of the counter as "number@time".
func numbers(raw []av.Frame) (text string) {
	for _, f := range raw {
		text += fmt.Sprintf("%d@%d ", (f.Data[f.Stream.Width/2]-15)/10, (f.PTS-timestampOffset+counterInterval/2)/counterInterval)
	}
	return text
}

// patch overwrites a part of the first box of a type, and returns the data after the type.
func patch(file []byte, box string, offset int, values ...int32) []byte {
	_, rest, _ := bytes.Cut(file, []byte(box))
	_, _ = binary.Encode(rest[offset:], binary.BigEndian, values)
	return rest
}

func TestEditLists(t *testing.T) {
	needFFmpeg(t)
	// The offset makes ffmpeg write two edits for each track. B-frames delay the video's media time by 200 ms.
	file := encodeFile(t, counter+"-g 10 -c:a aac -video_track_timescale 1000 -output_ts_offset 1", "a.mp4")
	for _, tt := range []struct {
		edits [][2]int32 // start and duration, in ms
		want  string
	}{
		{[][2]int32{{300, 400}}, "3@0 4@1 5@2 6@3 "},
		{[][2]int32{{1400, 200}, {500, 200}}, "14@0 15@1 5@2 6@3 "},
	} {
		video, audio := []int32{int32(len(tt.edits))}, []int32{int32(len(tt.edits))}
		for _, e := range tt.edits {
			video, audio = append(video, e[1], e[0]+200, 1<<16), append(audio, e[1], 48*e[0], 1<<16)
		}
		edited := bytes.Clone(file)
		rest := edited
		for _, list := range [][]int32{video, audio} {
			binary.BigEndian.PutUint32(rest[bytes.Index(rest, []byte("elst"))-4:], uint32(12+4*len(list)))
			if len(tt.edits) == 1 {
				list = append(list, 12, int32(binary.BigEndian.Uint32([]byte("free"))))
			}
			rest = patch(rest, "elst", 4, list...)
		}
		d, got := pullFile(t, edited), ""
		for frames := parsed(d.video); len(frames) > 0; {
			clip := slices.DeleteFunc(slices.Clone(frames), func(f av.Frame) bool { return f.Stream != frames[0].Stream })
			got, frames = got+numbers(decode(t, clip, 0)), frames[len(clip):]
		}
		if got != tt.want || len(d.audio) < 18 || len(d.audio) > 22 { // 400 ms are 19 packets
			t.Errorf("%v: got the frames %q, and %d audio packets", tt.edits, got, len(d.audio))
		}
	}
}

// Video that would pass through starts at its first visible frame, which is not a keyframe.
func TestTrimmedVideoIsTranscoded(t *testing.T) {
	needFFmpeg(t)
	file := encodeFile(t, counter+"-an -bf 0 -video_track_timescale 1000", "a.mp4")
	patch(file, "elst", 8, 300, 1500)
	if r := record(t.Context(), testEnv(nil), pullFile(t, file).video, Options{}); r.err != nil || len(r.video[0].frames[0]) != 3 || !r.video[0].frames[0][0].key {
		t.Errorf("got %+v, want 3 frames", r)
	}
}

func TestRotation(t *testing.T) {
	needFFmpeg(t)
	const one, matrixOffset = 1 << 16, 40
	file := encodeFile(t, counter+"-an -frames:v 1", "a.mp4")
	for degrees, tt := range map[int]struct {
		matrix      []int32
		width, x, y int // of the white corner
	}{
		90: {[]int32{0, one, 0, -one, 0}, 64, 63, 0}, 180: {[]int32{-one, 0, 0, 0, -one}, 128, 127, 63}, 270: {[]int32{0, -one, 0, one, 0}, 64, 0, 127},
	} {
		patch(file, "tkhd", matrixOffset, tt.matrix...)
		if f := decode(t, parsed(pullFile(t, file).video), 0)[0]; f.Stream.Width != tt.width || f.Data[tt.y*tt.width+tt.x] < 200 {
			t.Errorf("%d degrees: the frame is %d pixels wide, or its white corner is elsewhere", degrees, f.Stream.Width)
		}
	}
}

// withSilence returns the frames followed by a minute of audio.
func withSilence(frames frameSource) frameSource {
	opus := &av.Stream{Tag: av.TagOpus, Channels: 2}
	for at := frames[len(frames)-1].DTS; at < time.Minute; at += frameTime {
		frames = append(frames, av.Frame{Stream: opus, PTS: at, DTS: at, Key: true, Data: []byte{0xf8, 0xff, 0xfe}})
	}
	return frames
}

// The last slide is repeated while the audio continues, although the decoder holds it back for reordering.
func TestStillSlides(t *testing.T) {
	needFFmpeg(t)
	slides := pullFile(t, encodeFile(t, counter+"-an -frames:v 3", "a.mp4")).video
	frames := parsed(slides)
	for i := range time.Duration(2) {
		frames = append(frames, av.Frame{PTS: (1 + i) * time.Second, Data: av.H264EndOfSequence()})
	}
	if got := numbers(decode(t, frames, 3)); got != "0@0 1@1 2@2 " {
		t.Errorf("the decoder has released %q", got)
	}
	r := recordFrames(t.Context(), testEnv(nil), withSilence(slides), Options{}, 11)
	if r.err != nil || len(r.video[0].frames[0]) < 11 || !r.video[0].frames[0][10].key {
		t.Errorf("got %+v, want a second keyframe", r)
	}
}

// x264 returns these frames only at the end, so ffmpeg stores them after the audio.
func TestSlidesStoredBehindTheirAudio(t *testing.T) {
	needFFmpeg(t)
	file := encodeFile(t, counter+"-af apad=whole_dur=20 -c:a pcm_u8 -ar 8000 -max_interleave_delta 1 -vf tpad=stop_duration=18,select=lt(n\\,5)", "a.mkv")
	d := pullFile(t, file)
	for i := range d.video { // ffmpeg's versions start at different times
		d.video[i].PTS -= d.audio[0].PTS
	}
	if got := numbers(decode(t, parsed(d.video), 0)); got != "0@0 1@1 2@2 3@3 4@4 " {
		t.Errorf("got %q", got)
	}
}

func TestIntraRefresh(t *testing.T) {
	needFFmpeg(t)
	frames := pullFile(t, encodeFile(t, counter+"-an -tune zerolatency -intra-refresh 1 -g 5", "a.mkv")).video
	for name, source := range map[string]frameSource{"from the start": frames, "without the only IDR frame": frames[1:]} {
		r := record(t.Context(), testEnv(nil), source, Options{})
		if r.err != nil || len(r.video) != 1 || len(r.video[0].frames[0]) < 5 || !r.video[0].frames[0][0].key || r.video[0].request.Layers[0].Bitrate == 0 {
			t.Errorf("%s: got %+v, want one transcoded track", name, r)
		}
	}
}

func TestPackedAudioFollowsItsTimestamps(t *testing.T) {
	needFFmpeg(t)
	aac := encodeFile(t, "-f lavfi -i sine=d=1:r=48000", "a.aac")
	packed := func(seconds uint64) []byte {
		const tag = "ID3\x04\x00\x00\x00\x00\x00\x3fPRIV\x00\x00\x00\x35\x00\x00com.apple.streaming.transportStreamTimestamp\x00"
		return append(binary.BigEndian.AppendUint64([]byte(tag), 90_000*seconds), aac...)
	}
	d := pull(t, fstest.MapFS{
		"main":  {Data: []byte("#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=a,URI=audio\n#EXT-X-STREAM-INF:AUDIO=a\nvideo")},
		"audio": {Data: []byte("#EXTM3U\n8.aac\n#EXT-X-GAP\n9.aac\n10.aac\n#EXT-X-ENDLIST")},
		"video": {Data: []byte("#EXTM3U\n10.ts\n#EXT-X-ENDLIST")},
		"8.aac": {Data: packed(8)}, "10.aac": {Data: packed(10)},
		"10.ts": {Data: encodeFile(t, counter+"-an -muxdelay 0 -output_ts_offset 10", "a.ts")},
	})
	if first, second := d.audio[0].PTS-d.video[0].PTS, d.audio[len(d.audio)/2].PTS-d.video[0].PTS; first != -2*time.Second || second != 0 {
		t.Errorf("the audio segments start %v and %v after the video", first, second)
	}
}

func TestVideoSurvivesItsAudio(t *testing.T) {
	needFFmpeg(t)
	const absent = "-c:a aac -bsf:a noise=dropamount=1"
	for args, hasAudio := range map[string]bool{absent: false, "-c:a s302m -ac 2 -strict -2": true} {
		file, chunks := encodeFile(t, counter+args, "a.ts"), make(chan []byte, 1)
		chunks <- file
		close(chunks)
		var d demuxed
		live := &liveTS{demuxer: demuxer{log: testEnv(nil).Log, emit: d.add}, chunks: chunks}
		if err := live.play(t.Context()); err != nil || len(d.video) != 20 || len(d.audio) > 0 != hasAudio {
			t.Errorf("%s: got %d video and %d audio frames, and %v", args, len(d.video), len(d.audio), err)
		}
		if hasAudio {
			if r := record(t.Context(), testEnv(nil), d.audio[:10], Options{}); r.err != nil || len(r.audio[0].frames[0]) == 0 {
				t.Errorf("%s: the audio is not transcoded: %v", args, r.err)
			}
		}
		if args == absent && len(pullFile(t, file).video) != 20 {
			t.Error("a file without its audio is incomplete")
		}
	}
	undecodable := append(lateBFrames()[:1], av.Frame{Stream: &av.Stream{Tag: "none"}, Key: true, Data: []byte{1}})
	if r := record(t.Context(), testEnv(nil), undecodable, Options{}); r.err != nil || len(r.video[0].frames[0]) != 1 {
		t.Errorf("with audio that cannot be decoded: got %+v", r)
	}
}
