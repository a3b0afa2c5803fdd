package egress

import (
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/bench/sim"
	"maille/node/shared"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

// A ten-minute storage outage starts before the recording ends, and the node restarts during it. The file is eventually
// stored exactly once, and until then backends can see the reason for the delay.
func TestStorageOutageAtEnd(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		host, node := network.Host("store", "eu", "10.0.0.1"), network.Host("node", "eu", "10.0.0.2")
		ln, err := host.Listen("tcp", ":9000")
		if err != nil {
			t.Fatal(err)
		}
		bucket := s3mem.New()
		if err := bucket.CreateBucket("meetings"); err != nil {
			t.Fatal(err)
		}
		server, done := &http.Server{Handler: gofakes3.New(bucket).Server()}, make(chan struct{})
		go func() {
			defer close(done)
			_ = server.Serve(ln)
		}()
		defer func() {
			_ = server.Close()
			<-done
		}()
		log := slog.New(slog.DiscardHandler)
		records, err := shared.Open(shared.Config{
			Self: "paris", Now: time.Now, Log: log, Path: filepath.Join(dir, "shared"), Peers: func() []string { return nil },
			Send: func(string, []byte) error { return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer records.Close()
		a := &singleNode{audio: track.New("TR_1", relay.Audio, "audio/opus")}
		defer a.audio.Close()
		cfg := Config{Node: a, Shared: records, Dir: dir, Dial: node.DialContext, Webhooks: func(*livekit.EgressInfo) error { return nil }, Log: log}
		a.service = New(cfg)
		info, err := a.service.Start(t.Context(), &livekit.EgressInfo{RoomName: "standup", Request: &livekit.EgressInfo_Track{
			Track: &livekit.TrackEgressRequest{TrackId: "TR_1", Output: &livekit.TrackEgressRequest_File{File: &livekit.DirectFileOutput{
				Filepath: "{publisher_identity}/{track_type}", Output: &livekit.DirectFileOutput_S3{S3: &livekit.S3Upload{
					Endpoint: "http://10.0.0.1:9000", Bucket: "meetings", AccessKey: "key", Secret: "secret", Region: "eu",
				}},
			}}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		a.speak(10 * time.Second)
		network.Isolate("store")
		a.speak(10 * time.Second)
		if _, err := a.service.Stop(&livekit.StopEgressRequest{EgressId: info.EgressId}); err != nil {
			t.Fatal(err)
		}
		list := func() *livekit.EgressInfo {
			return a.service.List(&livekit.ListEgressRequest{EgressId: info.EgressId}).Items[0]
		}
		for range 2 {
			time.Sleep(5 * time.Minute)
			if got := list(); got.Status != livekit.EgressStatus_EGRESS_ENDING || !strings.Contains(got.Error, "waiting for storage") {
				t.Errorf("without the store: %s, %q", got.Status, got.Error)
			}
			a.service.Close()
			a.service = New(cfg)
		}
		defer func() { a.service.Close() }()
		network.Rejoin("store")
		time.Sleep(2 * time.Minute)
		got := list()
		if got.Status != livekit.EgressStatus_EGRESS_COMPLETE || got.Error != "" || len(got.FileResults) != 1 {
			t.Fatalf("in the end: %v", got)
		}
		if f := got.FileResults[0]; f.Filename != "ann/audio.ogg" || time.Duration(f.Duration) < 19*time.Second {
			t.Errorf("file: %v", f)
		}
		if n := len(slices.DeleteFunc(a.events, func(e string) bool { return !strings.HasPrefix(e, "egress_ended") })); n != 1 {
			t.Errorf("got %d egress_ended events, want 1", n)
		}
		objects, err := bucket.ListBucket("meetings", &gofakes3.Prefix{}, gofakes3.ListBucketPage{})
		if err != nil || len(objects.Contents) != 1 {
			t.Errorf("objects: %v %v", objects.Contents, err)
		}
	})
}
