package egress

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"maille/bench/encoded"
	"maille/proto/livekit"
)

// download copies the finished files to a directory, once no chunk is left.
func (s *weed) download() (dir string) {
	s.t.Helper()
	var files map[string]int64
	until(s.t, "the chunks are deleted", func() bool {
		var left []string
		files, left = s.objects("meetings")
		return len(left) == 0
	})
	dir = s.t.TempDir()
	for key := range files {
		err := s.admin.FGetObject(s.t.Context(), "meetings", key, filepath.Join(dir, key), minio.GetObjectOptions{})
		if err != nil {
			s.t.Fatal(err)
		}
	}
	return dir
}

// A node is cut off from its peers, ends the recording, and freezes just before it completes a multipart upload. That
// request arrives after the successor has stored a longer file.
func TestRealStoreLateUpload(t *testing.T) {
	t.Parallel()
	s := startWeed(t)
	m := s.mesh("brest", "lyon", "paris")
	var completions atomic.Int32
	thaw := make(chan struct{})
	release := sync.OnceFunc(func() { close(thaw) })
	defer release()
	s.mu.Lock()
	s.before = func(r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") && completions.Add(1) == 1 {
			<-thaw
		}
	}
	s.mu.Unlock()
	id := m.record("lyon", "cleo", "talk", m.upload)
	m.speak("cleo", videoPackets())
	heal := m.isolate("lyon")
	m.node("lyon").recorder.Load().Ended()
	until(t, "lyon is frozen", func() bool { return completions.Load() == 1 })
	until(t, "brest records", func() bool { return m.node("brest").service.runner.job(id) != nil })
	m.speakTo("brest", "cleo", videoPackets())
	m.stop("paris", id)
	until(t, "brest has finished", func() bool { return ended(m.get("paris", id)) })
	release()
	heal()
	dir, info := s.download(), m.get("paris", id)
	stored, err := os.Stat(filepath.Join(dir, "talk.webm"))
	if f := info.FileResults[0]; err != nil || len(info.FileResults) != 1 || stored.Size() != f.Size || f.Size < 40e6 {
		t.Errorf("%v: %v", info, err)
	}
}

// Each side of a partition has one speaker of a composite with an HLS output. The file holds both of them, and the
// playlist plays to its end.
func TestRealStoreCompositePartition(t *testing.T) {
	encoded.Need(t)
	tones := encoded.Make(t, "audio/opus", 6*time.Second)
	s := startWeed(t)
	m := s.mesh("brest", "lyon", "paris")
	id := m.begin("lyon", &livekit.EgressInfo{Request: &livekit.EgressInfo_RoomComposite{
		RoomComposite: &livekit.RoomCompositeEgressRequest{
			Options: &livekit.RoomCompositeEgressRequest_Advanced{
				Advanced: &livekit.EncodingOptions{Width: 320, Height: 180, Framerate: 15},
			},
			FileOutputs: []*livekit.EncodedFileOutput{
				{Filepath: "room.mp4", Output: &livekit.EncodedFileOutput_S3{S3: m.upload}},
			},
			SegmentOutputs: []*livekit.SegmentedFileOutput{
				{FilenamePrefix: "tv", SegmentDuration: 2, Output: &livekit.SegmentedFileOutput_S3{S3: m.upload}},
			},
		},
	}})
	time.Sleep(time.Second)
	m.speak("ann", tones)
	time.Sleep(4 * time.Second) // live outputs run behind the meeting
	heal := m.isolate("lyon")
	until(t, "brest records", func() bool { return m.node("brest").service.runner.job(id) != nil })
	time.Sleep(time.Second)
	m.speakTo("lyon", "bob", tones)
	m.speakTo("brest", "ann", tones)
	heal()
	time.Sleep(time.Second)
	m.stop("paris", id)
	dir, info := s.download(), m.get("paris", id)
	if info.Status != livekit.EgressStatus_EGRESS_COMPLETE || len(info.FileResults) != 1 {
		t.Fatalf("%v", info)
	}
	path := filepath.Join(dir, "room.mp4")
	off := encoded.Length(t, path) - time.Duration(info.FileResults[0].Duration)
	if got := encoded.Tones(t, path); len(got) != 18 || off.Abs() > 200*time.Millisecond {
		t.Errorf("the file has tones at %v, and its duration is off by %v", got, off)
	}
	playlist := filepath.Join(dir, "tv.m3u8")
	text, _ := os.ReadFile(playlist)
	got := encoded.Tones(t, playlist)
	if len(got) < 12 || strings.Count(string(text), "ENDLIST") != 1 || !strings.HasSuffix(string(text), "ENDLIST\n") {
		t.Errorf("the playlist has tones at %v:\n%s", got, text)
	}
}
