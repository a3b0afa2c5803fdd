package integration

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/proto/livekit"
)

// The recording node fails and another node that serves the room takes over. Less than 5 s is missing from the file in
// the bucket.
func TestRecordingNodeDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 96, 20*time.Millisecond, "paris", "lyon", "brest")
		b := c.bucket()
		ann := c.Join("paris", "standup", "ann")
		c.Join("lyon", "standup", "bob")
		ann.PublishVideo(1, 30, 1000)
		id := c.recorder("lyon").record(b.output("1.webm"))
		time.Sleep(18 * time.Second)
		c.Kill("lyon")
		time.Sleep(15 * time.Second)
		f := c.recorder("brest").finish(1, id)[0]
		if keys := b.keys(); len(keys) != 2 { // the file and its manifest
			t.Errorf("objects: %v", keys)
		}
		path := filepath.Join(t.TempDir(), "1.webm")
		b.save(f.Filename, path)
		samples, length := webmFile(t, path)
		if off := length - recordedDuration(f); off.Abs() > 100*time.Millisecond {
			t.Errorf("the file is off by %v", off)
		}
		longest, at := time.Duration(0), samples[1]
		for i := range len(at) - 1 {
			longest = max(longest, at[i+1]-at[i])
		}
		t.Logf("%v are missing", longest)
		if longest > 5*time.Second || longest < time.Second || len(samples) != 1 {
			t.Errorf("%v are missing, in %d tracks", longest, len(samples))
		}
	})
}

// A recording to local disk moves to another node, which stores all of it in one file.
func TestRecordingOnTwoDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 97, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("paris", "standup", "ann")
		c.Join("lyon", "standup", "bob")
		ann.PublishVideo(1, 30, 1000)
		id := c.recorder("lyon").record(&livekit.EncodedFileOutput{Filepath: "1"})
		time.Sleep(10 * time.Second)
		c.Stop(c.Nodes["lyon"])
		time.Sleep(10 * time.Second)
		f := c.recorder("brest").finish(1, id)[0]
		samples, length := webmFile(t, f.Location)
		if frames := len(samples[1]); length < 20*time.Second || frames < 18*30 || samples[1][0] > time.Second || !strings.HasSuffix(f.Location, "/1.webm") {
			t.Errorf("%s has %d frames in %v", f.Location, frames, length)
		}
	})
}
