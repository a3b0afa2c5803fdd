package egress

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"maille/bench/sim"
	"maille/proto/livekit"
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
		a := open(t, dir, node.DialContext, 0)
		defer a.m.close()
		info, err := a.service.StartRecording(t.Context(), &livekit.EgressInfo{RoomName: "standup", Request: &livekit.EgressInfo_Track{
			Track: &livekit.TrackEgressRequest{TrackId: "TR_ann", Output: &livekit.TrackEgressRequest_File{File: &livekit.DirectFileOutput{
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
			if st := a.service.Stats(); st.Delayed != 1 || st.Active != 1 {
				t.Errorf("without the store: %+v", st)
			}
			a.close()
			a = a.m.start(a.Name, a.dir)
		}
		network.Rejoin("store")
		time.Sleep(2 * time.Minute)
		got := list()
		if got.Status != livekit.EgressStatus_EGRESS_COMPLETE || got.Error != "" || len(got.FileResults) != 1 {
			t.Fatalf("in the end: %v", got)
		}
		if f := got.FileResults[0]; f.Filename != "ann/audio.ogg" || time.Duration(f.Duration) < 19*time.Second {
			t.Errorf("file: %v", f)
		}
		if st := a.service.Stats(); st.Delayed != 0 || st.Active != 0 {
			t.Errorf("in the end: %+v", st)
		}
		a.m.complete(info.EgressId, 20*time.Second)
		objects, err := bucket.ListBucket("meetings", &gofakes3.Prefix{}, gofakes3.ListBucketPage{})
		if err != nil || len(objects.Contents) != 2 { // the file and its manifest
			t.Errorf("objects: %v %v", objects.Contents, err)
		}
	})
}
