package sessions

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/node/config"
	pb "maille/proto/sessions"
)

func TestCrashLosesOneCheckpointInterval(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		n := c.start("paris")
		run(n.join("ann", "standup"), 13, pb.Cause_UPLINK, "")
		n.crash()
		if res := c.start("paris").show("ann"); len(res.Samples) != 11 || res.Session.Live || res.Session.LeaveReason != "NODE_FAILURE" {
			t.Errorf("got %v", res)
		}
	})
}

func TestFullDisk(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		n := c.start("paris")
		run(n.join("ann", "standup"), 4, pb.Cause_NONE, "")
		n.full.Store(true)
		run(n.join("bob", "standup"), 20, pb.Cause_UPLINK, "").End(left)
		n.expectProblem("MiB free")
		if got := n.expect(everything, "ann").Coverage; len(got.Unreachable) != 1 || n.summaries.Load() != 1 {
			t.Errorf("%d summaries, coverage %v", n.summaries.Load(), got)
		}
		n.full.Store(false)
		if v := n.expect(everything, "bob ann").Sessions[0].Verdict; v.PoorMs != 100_000 || len(n.allRecorders()) != 1 {
			t.Errorf("%d recorders, verdict %v", len(n.allRecorders()), v)
		}
		n.expectProblem("")
	})
}

// A stalled disk delays neither sessions nor the shutdown, and failed joins do not take the queue from other sessions.
func TestStalledDisk(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		n, other, start := c.start("paris"), c.start("lyon"), time.Now()
		n.latency.Store(int64(time.Hour))
		run(n.join("ann", "standup"), 20, pb.Cause_NONE, "").End(left)
		for i := range queueLimit + 5 {
			n.Begin(&pb.Session{Sid: fmt.Sprint("PA_", i), JoinFailure: "no media"}).End(left)
		}
		n.join("bob", "standup").End(left)
		if len(n.allRecorders()) != queueLimit+2 || n.dropped(droppedSession) != 5 || n.dropped(droppedSample) != 6 {
			t.Errorf("%d sessions wait; dropped %d, and %d samples", len(n.allRecorders()), n.dropped(droppedSession), n.dropped(droppedSample))
		}
		n.expectProblem("stalled")
		other.join("cleo", "standup")
		if got := n.expect(&pb.ListRequest{Room: "standup"}, "cleo").Coverage; !slices.Equal(got.Unreachable, []string{"paris"}) {
			t.Errorf("coverage: %v", got)
		}
		if n.crash(); time.Since(start) > 101*time.Second+nodeTimeout+closeTimeout {
			t.Errorf("100 s of samples, a query and the shutdown took %v", time.Since(start))
		}
		n.latency.Store(0)
		n.wg.Wait()
	})
}

func TestNodeStartsWithDamagedHistory(t *testing.T) {
	for file, problem := range map[string]string{"history": "not a directory", "history/sessions-1-946684800000.v1.db": "corrupt"} {
		inCluster(t, func(t *testing.T, c *testCluster) {
			path := filepath.Join(c.dir, "paris", file)
			check(t, os.MkdirAll(filepath.Dir(path), 0o700))
			check(t, os.WriteFile(path, []byte("not a database"), 0o600))
			n := c.start("paris")
			n.join("ann", "standup").End(left)
			n.list(everything)
			n.expectProblem(problem)
			check(t, os.RemoveAll(path))
			n.expect(everything, "ann")
		})
	}
}

func TestLargestBatchFitsSmallestSegment(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		n, long := c.start("paris", func(c *config.Config) { c.History.MaxSizeMB = 64 }), strings.Repeat("x", 300)
		for i := range batchSize {
			p := &pb.Session{
				Sid: fmt.Sprint("PA_", i), Identity: long, Room: long, Placement: long, Transport: "udp",
				Client:         &pb.Client{Version: long, Os: long, OsVersion: long, Browser: long, BrowserVersion: long, Device: long, Network: long},
				AllowedRegions: slices.Repeat([]string{long[:63]}, 64), Events: slices.Repeat([]*pb.Event{{Name: long, Detail: long}}, 40),
			}
			r := n.Begin(p)
			for j := range int64(70) {
				r.Sample(&pb.Sample{
					TimeMs: p.StartMs + j*9000, DurationMs: 5000, LinkPeer: long[:63],
					Quality: pb.Quality_POOR, Cause: pb.Cause_SPEAKER_UPLINK, Culprit: fmt.Sprint(j, long),
				})
			}
		}
		if res := n.list(&pb.ListRequest{Limit: maxPageSize}); len(res.Sessions) != batchSize {
			t.Errorf("%d sessions are stored: %v", len(res.Sessions), n.disk.health.err())
		}
	})
}
