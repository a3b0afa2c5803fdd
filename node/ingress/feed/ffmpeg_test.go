package feed

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"maille/mesh"
	"maille/node/limits/destination"
	"maille/node/util/ffmpeg"
	"maille/proto/livekit"
)

// clip makes ffmpeg produce one second of video at 25 frames per second, with a tone that starts in the middle.
const (
	clip       = "-f lavfi -i testsrc2=s=480x270:r=25:d=1 -f lavfi -i aevalsrc=gte(t\\,0.5)*sin(3000*t)/4:d=1:s=44100 "
	clipFrames = 25
	toneStart  = 500 * time.Millisecond

	baseline = clip + "-c:v libx264 -preset ultrafast -g 10 "
	bFrames  = clip + "-c:v libx264 -preset superfast -g 10 "
)

func needFFmpeg(t *testing.T) {
	if err := ffmpeg.Require(t.Context(), ffmpeg.Encoder.Named("libx264", "libopus", "libvpx")); err != nil || testing.Short() {
		t.Skip("needs ffmpeg and several seconds")
	}
	t.Parallel()
}

func encode(ctx context.Context, dir, args string) error {
	cmd, stderr, err := ffmpeg.Command(ctx, dir, strings.Split(args, " ")...)
	if err != nil {
		return err
	}
	return stderr.Explain(cmd.Run())
}

// checkClip checks that a result is the clip, in sync, with layers of the given sizes.
func checkClip(t *testing.T, r result, mime, sizes string) {
	t.Helper()
	if r.err != nil || len(r.audio) != 1 || len(r.video) != 1 {
		t.Fatalf("got %d audio and %d video tracks, and error %v", len(r.audio), len(r.video), r.err)
	}
	video, audio := r.video[0], r.audio[0].frames[0]
	var got []string
	for i, l := range video.request.Layers {
		got = append(got, fmt.Sprintf("%dx%d", l.Width, l.Height))
		if f := video.frames[i]; len(f) < clipFrames || !f[0].key {
			t.Fatalf("layer %d has %d frames, want %d that start with a keyframe", i, len(f), clipFrames)
		}
	}
	if video.mime != mime || strings.Join(got, " ") != sizes {
		t.Errorf("video is %s %v, want %s %s", video.mime, got, mime, sizes)
	}
	loud := slices.IndexFunc(audio, func(f received) bool { return f.level < 30 })
	if loud < 0 {
		t.Fatalf("none of %d audio packets is loud", len(audio))
	}
	if offset := audio[loud].at - video.frames[0][0].at + r.held - toneStart; offset.Abs() > 60*time.Millisecond {
		t.Errorf("audio is %v behind video", offset)
	}
	if !video.closed || !r.audio[0].closed {
		t.Error("a track is still open")
	}
}

// The cases mostly wait for their clip to play, so they all run concurrently, regardless of -parallel.
func TestRealInputs(t *testing.T) {
	needFFmpeg(t)
	const h264, passed, simulcast = "video/H264", "480x270", "320x180 480x270"
	var cases sync.WaitGroup
	defer cases.Wait()
	run := func(name string, fn func(*testing.T)) { cases.Go(func() { t.Run(name, fn) }) }
	push := func(t *testing.T, listen func(Env, string, Handler) (*Listener, error), limit int, args string) result {
		env := testEnv(mesh.OS)
		handle, results := recordKey(env, limit)
		l, err := listen(env, "127.0.0.1:0", handle)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		err = encode(t.Context(), "", fmt.Sprintf(args, l.Addr()))
		select {
		case r := <-results:
			return r
		case <-time.After(time.Minute):
			return result{err: err}
		}
	}
	run("RTMP", func(t *testing.T) {
		r := push(t, ListenRTMP, 0, bFrames+"-c:a aac -f flv rtmp://%s/live/secret")
		checkClip(t, r, h264, simulcast)
		if a := r.audioState; a.MimeType != "audio/aac" || a.SampleRate != 44100 || a.Channels != 1 {
			t.Errorf("audio state is %v", a)
		}
	})
	run("SRT", func(t *testing.T) { // SRT drops what is in flight when the encoder disconnects, so the encoder goes on
		args := baseline + "-vf tpad=stop_duration=50,realtime -af apad=pad_dur=50 -c:a aac -f mpegts srt://%s?streamid=secret"
		checkClip(t, push(t, ListenSRT, 35, args), h264, passed)
	})
	vp8 := &livekit.IngressVideoOptions{EncodingOptions: &livekit.IngressVideoOptions_Options{Options: &livekit.IngressVideoEncodingOptions{
		VideoCodec: livekit.VideoCodec_VP8, Layers: []*livekit.VideoLayer{{Width: 160, Height: 160}},
	}}}
	for _, tt := range []struct {
		file, args  string
		options     Options
		mime, sizes string
	}{
		{"high.mp4", bFrames + "-bf 0 -c:a aac high.mp4", Options{}, h264, passed},
		{"opus.mkv", bFrames + "-c:a libopus opus.mkv", Options{Video: vp8}, "video/VP8", "160x90"},
		{"all.m3u8", baseline + "-c:a aac -map 0 -map 1 -hls_time 0.4 -hls_segment_type fmp4 -var_stream_map v:0,agroup:a\ta:0,agroup:a -master_pl_name all.m3u8 %v.m3u8", Options{}, h264, passed},
	} {
		run(tt.file, func(t *testing.T) {
			dir := t.TempDir()
			if err := encode(t.Context(), dir, tt.args); err != nil {
				t.Fatal(err)
			}
			server := httptest.NewServer(http.FileServer(http.Dir(dir)))
			defer server.Close()
			r := record(t.Context(), testEnv(mesh.OS), URL(server.URL+"/"+tt.file), tt.options)
			checkClip(t, r, tt.mime, tt.sizes)
		})
	}
}

// Neither a redirect, a playlist nor a container makes the node or ffmpeg read from a denied address or a local file.
func TestPullStaysWithinPolicy(t *testing.T) {
	needFFmpeg(t)
	socket, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Skip("needs a second loopback address")
	}
	var requests atomic.Int64
	denied := &httptest.Server{Listener: socket, Config: &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) })}}
	denied.Start()
	defer denied.Close()
	local := filepath.Join(t.TempDir(), "local.ts")
	if err := os.WriteFile(local, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	playlist := func(lines string) string {
		return "#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\n" + lines + "\n#EXT-X-ENDLIST\n"
	}
	const notAllowed = "destination is not allowed"
	files := map[string][2]string{ // content and error
		"/segment":  {playlist(denied.URL + "/a.ts"), notAllowed},
		"/key":      {playlist(`#EXT-X-KEY:METHOD=AES-128,URI="` + denied.URL + `/key"` + "\nsegment"), notAllowed},
		"/variant":  {"#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\n" + denied.URL + "/a.m3u8\n", notAllowed},
		"/redirect": {"", notAllowed},
		"/file":     {playlist("file://" + local), "scheme"},
		"/nested":   {playlist("segment"), "ffmpeg"},
		"/concat":   {"ffconcat version 1.0\nfile " + local + "\n", "not on whitelist"},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/redirect" {
			http.Redirect(w, r, denied.URL, http.StatusFound)
		}
		fmt.Fprint(w, files[r.URL.Path][0])
	}))
	defer server.Close()
	env := testEnv(mesh.OS)
	env.Destinations = destination.Policy{Deny: []netip.Prefix{netip.MustParsePrefix("127.0.0.2/32")}}
	var cases sync.WaitGroup
	check := func(url, want string) {
		cases.Go(func() {
			err := record(context.Background(), env, URL(url+"?token=hunter2"), Options{}).err
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%s: got %v, want an error with %q and without the token", url, err, want)
			}
		})
	}
	for path, file := range files {
		check(server.URL+path, file[1])
	}
	check("rtmp://"+socket.Addr().String()+"/live/a", notAllowed)
	check("srt://"+socket.Addr().String(), notAllowed)
	if cases.Wait(); requests.Load() != 0 {
		t.Errorf("the denied server received %d requests", requests.Load())
	}
}
