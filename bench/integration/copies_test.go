package integration

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/node"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// replaceDisk starts a node that was killed and stopped, with an empty data directory.
func (c *Cluster) replaceDisk(node string) {
	dir := c.Nodes[node].options.Config.DataDir
	check(c.t, os.RemoveAll(dir))
	check(c.t, os.Mkdir(dir, 0o700))
	c.restartKilled(node)
}

func (c *Cluster) awaitRestartSafe(via string) {
	c.waitFor(2*time.Minute, "a restart to be safe", func() bool {
		time.Sleep(250 * time.Millisecond)
		return c.Status(via).RestartRisk == ""
	})
}

// The recording's node loses its disk during the meeting. Afterwards, so does each node in turn.
func TestRecordingOutlastsEveryDisk(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c, host, failed := interruptedRecording(t, true)
		items := host.listedFiles()
		if len(items) != 1 || items[0].DurationS < 40 || len(items[0].Missing) != 1 {
			t.Fatalf("listed %+v", items)
		}
		if gap := items[0].Missing[0]; gap.AtS < 9 || gap.DurationS > 10 {
			t.Errorf("the node failed after 12 s, but the host sees %+v", gap)
		}
		url := items[0].Formats[0].URL
		whole := host.download(url)
		c.replaceDisk(failed)
		for _, name := range []string{"lyon", "brest", "paris"} {
			c.awaitRestartSafe(name)
			c.Kill(name)
			c.Stop(c.Nodes[name])
			c.replaceDisk(name)
		}
		c.awaitRestartSafe("lyon")
		if got := host.download(url); got != whole || int64(len(whole)) != items[0].Formats[0].Size {
			t.Errorf("downloaded %d of %d bytes", len(got), len(whole))
		}
		host.expect("", "DELETE files/"+items[0].ID, nil)
		time.Sleep(15 * time.Second)
		for name := range c.Nodes {
			if left := c.recordedFiles(name); len(left) > 0 {
				t.Errorf("still stored: %q", left)
			}
		}
	})
}

// The room's regions have one node, so nothing can get a copy. That must be visible, and must not block a restart.
func TestStatusNamesWhatHasOneCopy(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 43, 10*time.Millisecond, func(o *node.Options) {
			enableMeetings(&o.Config)
			o.SkipComposition, o.Config.RoomRegions = true, config.RoomRegions{"meeting-*": {"paris"}}
		}, "paris", "lyon", "brest")
		c.Single = true
		host := c.visit("paris", "Host", c.createMeeting("paris", "link").HostLink).enters("host")
		wantProblem := func(text string) {
			s := c.Status("lyon")
			names := func(p *adminpb.Problem) bool { return p.Node == "paris" && strings.Contains(p.Text, text) }
			if !slices.ContainsFunc(s.Problems, names) || s.RestartRisk != "" {
				t.Errorf("%q is not among %v, or a restart is unsafe: %s", text, s.Problems, s.RestartRisk)
			}
		}
		host.act("recording/start", nil)
		newTalker(host.Client, livekit.Encryption_NONE).talk(6 * time.Second)
		wantProblem("running recordings that are only on this node's disk: 1; no other node in their regions")
		host.act("recording/stop", nil)
		c.waitFor(time.Minute, "the file", func() bool { return len(host.readyFiles()) == 1 })
		c.Part()
		wantProblem("meeting files that are only on this node's disk: 1; no other node in their regions")

		var drained *adminpb.DrainResponse
		c.waitFor(time.Minute, "the drain", func() bool {
			drained, _ = c.Nodes["paris"].Node.Admin().Drain(t.Context(), new(adminpb.DrainRequest))
			return drained.GetEnded()
		})
		if elsewhere := slices.Concat(c.recordedFiles("lyon"), c.recordedFiles("brest")); drained.Files != 1 || len(elsewhere) > 0 {
			t.Errorf("the drain leaves %d files, and other regions have %q", drained.Files, elsewhere)
		}
	})
}
