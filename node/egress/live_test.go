package egress

import (
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/bench/sim"
	"maille/proto/livekit"
)

// An HLS playlist with the requested encoding grows while Ann speaks for a few seconds. The test runs in real time,
// because the encoders are external processes.
func TestLive(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	encoded.Need(t)
	dir := t.TempDir()
	a := open(t, dir, new(net.Dialer).DialContext, 0)
	info, err := a.service.StartRecording(t.Context(), &livekit.EgressInfo{RoomName: "standup", Request: &livekit.EgressInfo_Participant{Participant: &livekit.ParticipantEgressRequest{
		Identity: "ann", Options: &livekit.ParticipantEgressRequest_Advanced{Advanced: &livekit.EncodingOptions{
			Width: 320, Height: 180, Framerate: 15, KeyFrameInterval: 1, AudioFrequency: 44100, AudioBitrate: 32,
		}},
		SegmentOutputs: []*livekit.SegmentedFileOutput{{FilenamePrefix: "tv/{room_name}", LivePlaylistName: "now"}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	const length = 6 * time.Second
	a.speak(length)
	if _, err := a.service.Stop(&livekit.StopEgressRequest{EgressId: info.EgressId}); err != nil {
		t.Fatal(err)
	}
	for !ended(info) {
		time.Sleep(50 * time.Millisecond)
		info = a.service.List(&livekit.ListEgressRequest{EgressId: info.EgressId}).Items[0]
	}
	if info.Status != livekit.EgressStatus_EGRESS_COMPLETE || len(info.FileResults) != 0 || len(info.SegmentResults) != 1 || info.SegmentResults[0].LivePlaylistName != "tv/now.m3u8" {
		t.Fatalf("%v", info)
	}
	if got := encoded.Length(t, filepath.Join(a.dir, "tv", "standup.m3u8")); got < length-100*time.Millisecond {
		t.Errorf("the playlist has %v", got)
	}
	report, err := exec.CommandContext(t.Context(), "ffprobe", "-v", "error", "-of", "csv=p=0", "-show_entries",
		"stream=sample_rate,r_frame_rate:packet=codec_type,size,flags", filepath.Join(a.dir, "tv", "standup_00000.ts")).Output()
	if err != nil {
		t.Fatal(err)
	}
	var frames, keyframes, audioSize int
	for line := range strings.Lines(string(report)) {
		switch packet := strings.Split(line, ","); packet[0] {
		case "video":
			frames++
			keyframes += strings.Count(packet[2], "K")
		case "audio":
			size, _ := strconv.Atoi(packet[1])
			audioSize += size
		}
	}
	if bitrate := audioSize * 8 / 4000; frames != 60 || keyframes != 4 || bitrate > 40 || !strings.Contains(string(report), "\n44100,") {
		t.Errorf("a segment of 4 s has %d frames, %d keyframes and %d kbit/s of audio:%s", frames, keyframes, bitrate, report[len(report)-50:])
	}
}

// Ann's audio is sent to a WebSocket with low latency and without gaps.
func TestTrackToSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		host, node := network.Host("listener", "eu", "10.0.0.1"), network.Host("node", "eu", "10.0.0.2")
		ln, err := host.Listen("tcp", ":80")
		if err != nil {
			t.Fatal(err)
		}
		var kind string
		var first time.Time
		samples, closed := 0, make(chan struct{})
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			defer close(closed)
			kind = r.Header.Get("Content-Type")
			c, err := websocket.Accept(w, r, nil)
			if err != nil {
				return
			}
			for {
				_, b, err := c.Read(r.Context())
				if err != nil {
					return
				}
				if samples == 0 {
					first = time.Now()
				}
				samples += len(b) / 4
			}
		})}
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = server.Serve(ln)
		}()
		defer func() {
			_ = server.Close()
			<-done
		}()
		a := open(t, t.TempDir(), node.DialContext, 0)
		info, err := a.service.StartRecording(t.Context(), &livekit.EgressInfo{RoomName: "standup", Request: &livekit.EgressInfo_Track{
			Track: &livekit.TrackEgressRequest{TrackId: "TR_ann", Output: &livekit.TrackEgressRequest_WebsocketUrl{WebsocketUrl: "ws://10.0.0.1/listen?key=secret"}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		a.speak(5 * time.Second)
		got := a.m.get("paris", info.EgressId)
		for _, s := range []*livekit.StreamInfo{got.StreamResults[0], got.GetStream().Info[0]} {
			if off := time.Duration(s.Duration) - 5*time.Second; off.Abs() > 300*time.Millisecond {
				t.Errorf("the running stream lasts %v", time.Duration(s.Duration))
			}
		}
		if _, err := a.service.Stop(&livekit.StopEgressRequest{EgressId: info.EgressId}); err != nil {
			t.Fatal(err)
		}
		<-closed
		if late := first.Sub(start); late > 300*time.Millisecond || kind != "audio/x-raw" {
			t.Errorf("%s came after %v", kind, late)
		}
		if off := 5*time.Second - time.Duration(samples)*time.Second/48000; off.Abs() > 100*time.Millisecond {
			t.Errorf("%v are missing", off)
		}
		time.Sleep(5 * time.Second)
		got = a.m.get("paris", info.EgressId)
		if got.Status != livekit.EgressStatus_EGRESS_COMPLETE || len(got.StreamResults) != 1 || got.StreamResults[0].Url != "ws://10.0.0.1/listen?key={...}" {
			t.Errorf("%v", got)
		}
	})
}
