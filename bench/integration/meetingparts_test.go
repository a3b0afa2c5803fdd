package integration

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/node"
	"maille/node/egress/storage"
	"maille/node/meet/recordings"
	"maille/proto/livekit"
)

// splitRecording records a meeting whose recording node fails before any other has taken a copy of its chunks. It
// returns once the second part is listed.
func splitRecording(t *testing.T) (c *Cluster, host *visitor, failed string) {
	return interruptedRecording(t, false)
}

// interruptedRecording records a meeting on paris, which fails after 12 s. It returns once a file is listed.
func interruptedRecording(t *testing.T, copies bool) (c *Cluster, host *visitor, failed string) {
	c = start(t, 41, 10*time.Millisecond, func(o *node.Options) {
		enableMeetings(&o.Config)
		o.SkipComposition = true
	}, "paris", "lyon", "brest")
	c.Single = true
	c.Net.Resolution(5 * time.Millisecond)
	m := c.createMeeting("paris", "link")
	host = c.visit("paris", "Host", m.HostLink).enters("host")
	speakers := map[string]*talker{
		"paris": newTalker(host.Client, livekit.Encryption_NONE),
		"lyon":  newTalker(c.visit("lyon", "Guest", m.GuestLink).enters("guest").Client, livekit.Encryption_NONE),
	}
	talk := func(d time.Duration) {
		done := make(chan struct{})
		for _, k := range speakers {
			go func() { k.talk(d); done <- struct{}{} }()
		}
		for range speakers {
			<-done
		}
	}
	var obstacles []string
	for _, name := range []string{"lyon", "brest"} {
		if dir := storage.DefaultDir(c.Nodes[name].options.Config); !copies {
			obstacles = append(obstacles, storage.UnfinishedDir(dir))
			check(t, errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(storage.UnfinishedDir(dir), nil, 0o600)))
		}
	}
	host.act("recording/start", nil)
	talk(12 * time.Second)
	failed, host.node = "paris", "lyon"
	if len(c.recordedFiles(failed)) == 0 {
		t.Fatal("another node is recording")
	}
	c.Kill(failed)
	c.Stop(c.Nodes[failed]) // a killed node would keep recording
	delete(speakers, failed)
	for _, name := range obstacles {
		check(t, os.Remove(name))
	}
	talk(30 * time.Second)
	host.act("recording/stop", nil)
	c.Part()
	c.waitFor(time.Minute, "a file", func() bool { return len(host.readyFiles()) == 1 })
	return c, host, failed
}

// recordedFiles returns the recordings and chunks on a node's disk.
func (c *Cluster) recordedFiles(node string) (paths []string) {
	dir := storage.DefaultDir(c.Nodes[node].options.Config)
	_ = fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() && strings.Contains(path, "/") {
			paths = append(paths, filepath.Join(node, path))
		}
		return nil
	})
	return paths
}

func (c *Cluster) restartKilled(node string) {
	m := c.Nodes[node]
	m.killed.Store(false)
	c.Net.Revive("node-" + node)
	c.Restart(m)
	c.ready(len(c.Nodes))
}

func (v *visitor) readyFiles() []recordings.Item {
	return slices.DeleteFunc(v.listedFiles(), func(item recordings.Item) bool { return item.State != "ready" })
}

func TestHostSeesWhatIsMissingBetweenParts(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c, host, failed := splitRecording(t)
		c.restartKilled(failed)
		c.waitFor(2*time.Minute, "the first part", func() bool { return len(host.readyFiles()) == 2 })
		items := host.listedFiles()
		first, second := items[1], items[0]
		if len(items) != 2 || first.Part != 1 || second.Part != 2 || second.Parts != 2 || len(first.Missing) == 0 {
			t.Fatalf("listed %+v", items)
		}
		gap, want := first.Missing[len(first.Missing)-1], second.Started.Sub(first.Started).Seconds()-first.DurationS
		if gap.Where != "between" || gap.DurationS < want-0.01 || gap.DurationS > want+0.01 {
			t.Errorf("%.1f s are missing between the parts, but the host sees %+v", want, first.Missing)
		}
	})
}

func TestLatePartOfADeletedRecordingIsDiscarded(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c, host, failed := splitRecording(t)
		host.expect("", "DELETE files/"+host.readyFiles()[0].ID, nil)
		c.restartKilled(failed)
		for range 60 {
			time.Sleep(time.Second)
			if len(host.listedFiles()) > 0 {
				t.Fatalf("listed %+v", host.listedFiles())
			}
		}
		for name := range c.Nodes {
			if left := c.recordedFiles(name); len(left) > 0 {
				t.Errorf("still stored: %q", left)
			}
		}
	})
}

// With a bucket, another node continues the same file.
func TestHostSeesWhatIsMissingWithinAFile(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c, b := startBucketCluster(t, 42)
		host := c.visit("paris", "Host", c.createMeeting("paris", "").HostLink).enters("host")
		speaker := newTalker(host.Client, livekit.Encryption_NONE)
		host.act("recording/start", nil)
		speaker.talk(12 * time.Second)
		c.Kill("paris")
		c.Stop(c.Nodes["paris"]) // a killed node would keep recording
		time.Sleep(5 * time.Second)
		speaker.resumeVia("lyon")
		speaker.talk(25 * time.Second)
		host.node = "lyon"
		host.act("recording/stop", nil)
		c.Part()
		c.waitFor(time.Minute, "the file", func() bool { return len(host.readyFiles()) > 0 })
		items := host.listedFiles()
		if len(items) != 1 || len(items[0].Missing) != 1 {
			t.Fatalf("listed %+v of %q", items, b.keys())
		}
		if gap := items[0].Missing[0]; gap.Where != "within" || gap.AtS > 13 || gap.AtS+gap.DurationS < 17 {
			t.Errorf("the node failed after 12 s, but the host sees %+v", gap)
		}
	})
}
