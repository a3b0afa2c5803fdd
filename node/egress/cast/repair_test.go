package cast

import (
	"context"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"maille/proto/livekit"
)

// stall makes the next write of a file wait between its read and its write, as on a store that ignores conditions.
func (d *disk) stall(name string, wait time.Duration) {
	d.stalls.Store(name, wait)
}

func (d *disk) updateLate(
	ctx context.Context, name string, wait time.Duration, change func([]byte, bool) ([]byte, error),
) (string, error) {
	data, err := change([]byte(d.read(name)), true)
	if err != nil {
		return "", err
	}
	time.Sleep(wait)
	return d.Directory.Write(context.WithoutCancel(ctx), name, data)
}

func TestLateWriteDoesNotOutlastTheSuccessor(t *testing.T) {
	for _, name := range []string{"tv/all.m3u8", "tv/now.m3u8"} {
		for _, wait := range []time.Duration{slowWriteLimit / 2, 10 * time.Minute} {
			for _, abandoned := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					d := newDisk(t)
					late := d.start(paris.get, nil)
					reported := run(late, 0, 3)
					d.stall(name, wait)
					run(late, 3, 4)
					successor := d.start(lyon.get, reported)
					run(successor, 10, 12)
					d.finish(successor, "")
					full, live := d.read("tv/all.m3u8"), d.read("tv/now.m3u8")
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					if abandoned {
						cancel()
					}
					_ = late.Close(ctx)
					want := "0 1 | 10 11 end"
					if name == "tv/now.m3u8" {
						want = "0 1 2 | 10 11 end"
					}
					d.want("tv/all.m3u8", "m0 EVENT "+want)
					d.want("tv/now.m3u8", "m0 "+want)
					if d.read("tv/all.m3u8") != full || d.read("tv/now.m3u8") != live {
						t.Errorf("%s, %v late: the playlists have changed since their end", name, wait)
					}
				})
			}
		}
	}
}

func TestLateEndTagIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		late := d.start(paris.get, nil)
		reported := run(late, 0, 3)
		d.stall("tv/all.m3u8", time.Minute)
		go func() { _ = late.hls.index.end(context.Background(), 2) }()
		synctest.Wait()
		run(d.start(lyon.get, reported), 10, 13)
		time.Sleep(2 * time.Minute)
		d.want("tv/all.m3u8", "m0 EVENT 0 1 | 10 11")
		d.want("tv/now.m3u8", "m0 0 1 | 10 11")
	})
}

// The first node's write lands while the second is failing, and the first fails too.
func TestThirdNodeRecoversOverwrittenSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		reported := run(d.start(paris.get, nil), 0, 3)
		outdated := d.read("tv/all.m3u8")
		reported = run(d.start(lyon.get, reported), 10, 13)
		_, _ = d.Directory.Write(t.Context(), "tv/all.m3u8", []byte(outdated))
		third := d.start(brest.get, reported)
		run(third, 20, 21)
		d.finish(third, "")
		d.want("tv/all.m3u8", "m0 EVENT 0 1 | 10 11 | 20 end")
	})
}

func TestImagesOfASuccessorHaveTheirOwnNames(t *testing.T) {
	for suffix, want := range map[livekit.ImageFileSuffix]string{
		livekit.ImageFileSuffix_IMAGE_SUFFIX_INDEX:          `^still_00003_\w{6}\.jpeg$`,
		livekit.ImageFileSuffix_IMAGE_SUFFIX_TIMESTAMP:      `^still_20000101000000000_\w{6}\.jpeg$`,
		livekit.ImageFileSuffix_IMAGE_SUFFIX_NONE_OVERWRITE: `^still\.jpeg$`,
	} {
		outputs := []Images{{Prefix: "still", Suffix: suffix, Before: 3}}
		c := New(Config{TookOver: true, Clock: origin.Add, Images: outputs})
		if name := c.images[0].nextName(); !regexp.MustCompile(want).MatchString(name) {
			t.Errorf("the name is %s, want %s", name, want)
		}
		_ = c.Close(t.Context())
	}
}

func TestSuccessorWaitsForItsStreamKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := platform(t, rejectRTMP("NetStream.Publish.BadName"))
		cfg.Streams, cfg.TookOver = []string{"rtmp://10.0.0.1:80/live/key"}, true
		c := New(cfg)
		defer c.Close(t.Context())
		c.Stream(append(cfg.Streams, "rtmp://10.0.0.1:80/live/added"))
		c.send(unit{key: true, aac: []byte{1}})
		time.Sleep(takeoverTimeout / 2)
		got := c.Results().Streams
		waiting := got[0].Status == livekit.StreamInfo_ACTIVE && got[0].Error != ""
		if !waiting || got[1].Status != livekit.StreamInfo_FAILED {
			t.Errorf("while the previous node has the key: %v", got)
		}
		time.Sleep(takeoverTimeout)
		if c.Results().Err() == nil {
			t.Error("the stream never fails")
		}
	})
}
