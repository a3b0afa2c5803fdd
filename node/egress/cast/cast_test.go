package cast

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/codecs"
	"go.uber.org/goleak"

	"maille/bench/encoded"
	"maille/bench/sim"
	"maille/node/egress/storage"
	"maille/proto/livekit"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// testServer is an RTMP server that records what it receives.
type testServer struct {
	mu           sync.Mutex // guards the fields below
	key          string
	arrived      []time.Time
	audio, video []time.Duration // program timestamps
}

// serve accepts RTMP connections until the listener is closed.
func (s *testServer) serve(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		s.handle(conn)
	}
}

func (s *testServer) handle(conn net.Conn) {
	defer conn.Close()
	c := &gortmplib.ServerConn{RW: conn}
	if c.Initialize() != nil || c.AcceptConn() != nil {
		return
	}
	s.key = c.URL.Path
	r := &gortmplib.Reader{Conn: c}
	if r.Initialize() != nil {
		return
	}
	note := func(to *[]time.Duration, at time.Duration) {
		s.mu.Lock()
		defer s.mu.Unlock()
		*to, s.arrived = append(*to, at), append(s.arrived, time.Now())
	}
	for _, t := range r.Tracks() {
		switch t.Codec.(type) {
		case *codecs.H264:
			r.OnDataH264(t, func(at, _ time.Duration, _ [][]byte) { note(&s.video, at) })
		case *codecs.MPEG4Audio:
			r.OnDataMPEG4Audio(t, func(at time.Duration, _ []byte) { note(&s.audio, at) })
		}
	}
	for r.Read() == nil {
	}
}

// ffmpeg generates a file from a test signal.
func ffmpeg(t *testing.T, out string, args ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), out)
	if output, err := exec.CommandContext(t.Context(), "ffmpeg", append(append([]string{"-v", "error", "-f", "lavfi"}, args...), path)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return path
}

// A 20 s program arrives in 2 s scenes. One server receives all of it without gaps and a second receives part of it,
// even though a third is unreachable. Segments and images are written to disk.
func TestCast(t *testing.T) {
	encoded.Need(t)
	const length, part = 20 * time.Second, 2 * time.Second
	clip := ffmpeg(t, "scene.mkv", "-i", "testsrc=s=320x180:r=30:d=2", "-c:v", "libx264", "-bf", "0")
	audio, err := os.ReadFile(ffmpeg(t, "sound.aac", "-i", "sine=d=20:r=48000", "-ac", "2"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	disk, err := storage.OpenDirectory(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	var first, second testServer
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		host, node := network.Host("platform", "eu", "10.0.0.1"), network.Host("node", "eu", "10.0.0.2")
		var serving sync.WaitGroup
		defer serving.Wait()
		for port, to := range map[int]*testServer{1935: &first, 1936: &second} {
			ln, err := host.Listen("tcp", fmt.Sprint(":", port))
			if err != nil {
				t.Fatal(err)
			}
			serving.Go(func() { to.serve(ln) })
			defer ln.Close()
		}
		const main, other, unreachable = "rtmp://10.0.0.1/live/secretkey", "rtmp://10.0.0.1:1936/live/other", "rtmp://10.0.0.3/live/away"
		start := time.Now()
		c := New(Config{
			Dir: t.TempDir(), Clock: start.Add, Audio: true, Video: true, Streams: []string{main, unreachable}, Dial: node.DialContext, Log: slog.New(slog.DiscardHandler),
			Segments: &Segments{Files: disk, Writer: paris.get, Prefix: "tv/council", Playlist: "tv/council.m3u8", Live: "tv/now.m3u8", Length: 4 * time.Second},
			Images:   []Images{{Files: disk, Prefix: "tv/still", Interval: 5 * time.Second, Width: 160, Height: 90}},
		})
		c.Audio(bytes.NewReader(audio))
		for from := time.Duration(0); from < length; from += part {
			time.Sleep(part)
			switch from {
			case 6 * time.Second:
				c.Stream([]string{main, unreachable, other})
			case 14 * time.Second:
				c.Stream([]string{main, unreachable})
			}
			if err := c.Video(t.Context(), clip, from, part); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Close(context.Background()); err != nil {
			t.Error(err)
		}
		if late := time.Since(start) - length; late > 5*time.Second {
			t.Errorf("the program ends %v after the recording", late)
		}
		got := c.Results()
		for i, want := range []livekit.StreamInfo_Status{livekit.StreamInfo_FINISHED, livekit.StreamInfo_FAILED, livekit.StreamInfo_FINISHED} {
			if s := got.Streams[i]; s.Status != want || (s.Error == "") != (want == livekit.StreamInfo_FINISHED) || strings.Contains(s.Url, "secretkey") {
				t.Errorf("stream %d: %v", i, s)
			}
		}
		if got.Segments.Playlists[0].SegmentCount != 5 || got.Images[0].ImageCount != 4 {
			t.Errorf("%d segments, %d images", got.Segments.Playlists[0].SegmentCount, got.Images[0].ImageCount)
		}
	})
	if first.key != "/live/secretkey" {
		t.Errorf("the key is %q", first.key)
	}
	longest := func(of []time.Duration) (gap time.Duration) {
		for i := range of[1:] {
			gap = max(gap, of[i+1]-of[i])
		}
		return gap
	}
	if len(first.audio) < 930 || len(first.video) < 600 || longest(first.audio) > 22*time.Millisecond || longest(first.video) > 34*time.Millisecond {
		t.Errorf("the server got %d audio packets and %d video frames, with gaps of %v and %v", len(first.audio), len(first.video), longest(first.audio), longest(first.video))
	}
	for i := range first.arrived[1:] {
		if gap := first.arrived[i+1].Sub(first.arrived[i]); gap > 100*time.Millisecond {
			t.Errorf("nothing came for %v", gap)
		}
	}
	if n := len(second.video); n < 180 || n > 300 {
		t.Errorf("the second server got %d frames in 8 s", n)
	}
	for _, name := range []string{"council.m3u8", "now.m3u8"} {
		b, err := os.ReadFile(filepath.Join(dir, "tv", name))
		if err != nil || !strings.Contains(string(b), "#EXT-X-ENDLIST") {
			t.Errorf("%s: %v\n%s", name, err, b)
		}
	}
	if off := encoded.Length(t, filepath.Join(dir, "tv", "council.m3u8")) - length; off.Abs() > 100*time.Millisecond {
		t.Errorf("the playlist is off by %v", off)
	}
}

func TestResultsErr(t *testing.T) {
	failed, fine := &livekit.StreamInfo{Status: livekit.StreamInfo_FAILED, Error: "refused"}, new(livekit.StreamInfo)
	for _, tc := range []struct {
		name string
		r    Results
		err  bool
	}{
		{"no outputs yet", Results{}, false},
		{"all servers failed", Results{Streams: []*livekit.StreamInfo{failed, failed}}, true},
		{"one succeeded", Results{Streams: []*livekit.StreamInfo{failed, fine}}, false},
		{"there are segments", Results{Streams: []*livekit.StreamInfo{failed}, Segments: SegmentResults{Playlists: []*livekit.SegmentsInfo{{}}}}, false},
	} {
		if err := tc.r.Err(); (err != nil) != tc.err {
			t.Errorf("%s: %v", tc.name, err)
		}
	}
}
