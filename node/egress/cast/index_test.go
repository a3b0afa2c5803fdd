package cast

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/egress/storage"
	"maille/proto/livekit"
)

var paris, lyon, brest = Writer{"EG_1", 0, "paris"}, Writer{"EG_1", 1, "lyon"}, Writer{"EG_1", 2, "brest"}

func (w Writer) get() Writer { return w }

// origin is time 0 of a synctest bubble.
var origin = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// disk is a recording directory. It rejects the files for which reject returns true.
type disk struct {
	storage.Directory
	t         *testing.T
	dir       string
	reject    func(name string) bool
	writeOnly bool
	stalls    sync.Map // see stall
}

func newDisk(t *testing.T) *disk {
	d := &disk{t: t, dir: t.TempDir(), reject: func(string) bool { return false }}
	var err error
	if d.Directory, err = storage.OpenDirectory(d.dir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

func (d *disk) Write(ctx context.Context, name string, data []byte) (string, error) {
	if d.reject(name) {
		return "", storage.ErrFull
	}
	if d.read(name) != "" {
		d.t.Errorf("%s is overwritten", name)
	}
	return d.Directory.Write(ctx, name, data)
}

func (d *disk) Update(ctx context.Context, name string, change func([]byte, bool) ([]byte, error)) (string, error) {
	wait, stalled := d.stalls.LoadAndDelete(name)
	if stalled {
		return d.updateLate(ctx, name, wait.(time.Duration), change)
	}
	location, err := d.Directory.Update(ctx, name, func(current []byte, exists bool) ([]byte, error) {
		if d.writeOnly {
			return change(nil, true)
		}
		return change(current, exists)
	})
	if d.reject(name) { // as if the response had been lost
		return "", storage.ErrUnavailable
	}
	return location, err
}

func (d *disk) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(d.dir, name))
	return string(data)
}

// start starts a node's HLS output with segments of 1 s.
func (d *disk) start(w func() Writer, before []*livekit.SegmentsInfo) *Cast {
	c := New(Config{
		Dir: d.t.TempDir(), Clock: origin.Add, Audio: true, Video: true, Log: discard,
		Segments: &Segments{
			Files: d, Prefix: "tv/a b", Playlist: "tv/all.m3u8", Live: "tv/now.m3u8", Length: time.Second, Writer: w, Before: before,
		},
	})
	d.t.Cleanup(func() {
		canceled, cancel := context.WithCancel(context.Background())
		cancel()
		_ = c.Close(canceled)
	})
	return c
}

// run adds the media between two times in seconds, which completes all segments but the last. It returns the results.
func run(c *Cast, from, to time.Duration) []*livekit.SegmentsInfo {
	feed(c, from*time.Second, to*time.Second, time.Second)
	return c.Results().Segments.Playlists
}

// outline abbreviates a playlist: its sequence numbers, its type, the second at which each segment starts, "|" for a
// discontinuity, and "end".
func (d *disk) outline(name string) string {
	var out []string
	for line := range strings.Lines(d.read(name)) {
		switch tag, value, _ := strings.Cut(strings.TrimSpace(line), ":"); strings.TrimPrefix(tag, "#EXT-X-") {
		case "MEDIA-SEQUENCE":
			out = append(out, "m"+value)
		case "DISCONTINUITY-SEQUENCE":
			out = append(out, "d"+value)
		case "PLAYLIST-TYPE":
			out = append(out, value)
		case "DISCONTINUITY":
			out = append(out, "|")
		case "PROGRAM-DATE-TIME":
			at, _ := time.Parse(time.RFC3339, value)
			out = append(out, fmt.Sprint(at.Sub(origin).Seconds()))
		case "ENDLIST":
			out = append(out, "end")
		}
	}
	return strings.Join(out, " ")
}

func (d *disk) want(name, outline string) {
	d.t.Helper()
	if got := d.outline(name); got != outline {
		d.t.Errorf("%s is %q, want %q", name, got, outline)
	}
}

// finish closes a Cast, and checks that its results describe the last playlist and mention the given problem.
func (d *disk) finish(c *Cast, problem string) SegmentResults {
	d.t.Helper()
	err := c.Close(context.Background())
	r := c.Results().Segments
	if err = errors.Join(err, r.Err); err != nil || (r.Incomplete == "") != (problem == "") || !strings.Contains(r.Incomplete, problem) {
		d.t.Errorf("the problem is %q, want %q: %v", r.Incomplete, problem, err)
	}
	got := r.Playlists[len(r.Playlists)-1]
	p, ok := parsePlaylist([]byte(d.read(got.PlaylistName)))
	if !ok || p.writer != c.hls.Writer() {
		return r
	}
	var size, duration int64
	for i, name := range c.SegmentNames() {
		size, duration = size+int64(len(d.read(name))), duration+int64(p.segments[i].length)
	}
	if got.Size != size || got.Duration != duration || got.SegmentCount != int64(len(p.segments)) || got.StartedAt != p.segments[0].at.UnixNano() {
		d.t.Errorf("got %v, want %d segments with %d bytes and %d ns", got, len(p.segments), size, duration)
	}
	return r
}

// One node fails before it has reported its last segments, and the next one hands over.
func TestPlaylistSurvivesTakeovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		first := d.start(paris.get, nil)
		reported := run(first, 0, 2)
		run(first, 2, 4)
		d.want("tv/now.m3u8", "m0 0 1 2")
		before := d.read("tv/all.m3u8")

		second := d.start(lyon.get, reported)
		reported = run(second, 10, 13)
		second.HandOver()
		d.finish(second, "")
		d.want("tv/all.m3u8", "m0 EVENT 0 1 2 | 10 11 12")

		third := d.start(brest.get, reported)
		run(third, 20, 27)
		d.want("tv/now.m3u8", "m2 2 | 10 11 12 | 20 21 22 23 24 25") // three target durations
		run(third, 27, 29)
		d.finish(third, "")
		d.want("tv/all.m3u8", "m0 EVENT 0 1 2 | 10 11 12 | 20 21 22 23 24 25 26 27 28 end")
		d.want("tv/now.m3u8", "m5 d1 12 | 20 21 22 23 24 25 26 27 28 end")
		if after := d.read("tv/all.m3u8"); !strings.HasPrefix(after, before) {
			t.Errorf("%s\nbecame\n%s", before, after)
		}
	})
}

func TestDeposedNodeLeavesPlaylistsAlone(t *testing.T) {
	for loser, winner := range map[Writer]Writer{paris: lyon, {"EG_1", 1, "nantes"}: lyon} {
		synctest.Test(t, func(t *testing.T) {
			d := newDisk(t)
			deposed := d.start(loser.get, nil)
			successor := d.start(winner.get, run(deposed, 0, 3))
			run(successor, 10, 12)
			run(deposed, 3, 6)
			d.want("tv/all.m3u8", "m0 EVENT 0 1 | 10")
			d.finish(successor, "")
			d.finish(deposed, "another node has taken over")
			d.want("tv/all.m3u8", "m0 EVENT 0 1 | 10 11 end")
			d.want("tv/now.m3u8", "m0 0 1 | 10 11 end")
		})
	}
}

// A node that was cut off from the meeting has ended the recording, and the first node takes it back.
func TestPlaylistIsTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, self := newDisk(t), paris
		first := d.start(func() Writer { return self }, nil)
		second := d.start(lyon.get, run(first, 0, 3))
		run(second, 10, 11)
		d.finish(second, "")
		run(first, 3, 5)
		self.Term = 2
		d.finish(first, "")
		d.want("tv/all.m3u8", "m0 EVENT 0 1 | 10 | 2 3 4 end")
	})
}

func TestTakeoverWithoutSharedStorage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newDisk(t), newDisk(t)
		reported := run(a.start(paris.get, nil), 0, 4)
		if r := b.finish(b.start(lyon.get, reported), "no end tag"); len(r.Playlists) != 1 || b.read("tv/all.m3u8") != "" {
			t.Errorf("without media: %v", r)
		}
		second := b.start(lyon.get, reported)
		third := b.start(brest.get, run(second, 10, 13))
		run(third, 20, 21)
		r := b.finish(third, "split into the 2 playlists")
		if len(r.Playlists) != 2 || r.Playlists[0].SegmentCount != 3 || r.Playlists[0].PlaylistLocation != filepath.Join(a.dir, "tv/all.m3u8") {
			t.Error(r)
		}
		b.want("tv/all-2.m3u8", "m1003 EVENT | 10 11 | 20 end")
		b.want("tv/now.m3u8", "m1003 | 10 11 | 20 end")
	})
}

// A node that may not read the playlist does not overwrite it, even if its predecessor has reported no segment yet.
func TestTakeoverWithWriteOnlyStorage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		d.writeOnly = true
		first := d.start(paris.get, nil)
		second := d.start(lyon.get, run(first, 0, 1))
		run(first, 1, 3)
		run(second, 10, 12)
		d.finish(second, "split into the 2 playlists")
		d.want("tv/all.m3u8", "m0 EVENT 0 1")
		d.want("tv/all-2.m3u8", "m1000 EVENT | 10 11 end")
	})
}

// A playlist is continued only if it belongs to the same recording.
func TestExistingPlaylist(t *testing.T) {
	const list = "#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:3\n#EXT-X-MEDIA-SEQUENCE:0\n#EXT-X-PLAYLIST-TYPE:EVENT\n" +
		"#EXT-X-PROGRAM-DATE-TIME:2000-01-01T00:00:01.000Z\n#EXTINF:1.000,\na_00000.ts\n"
	const replaced = "m0 EVENT 10 end"
	for existing, want := range map[string]string{
		list + fmt.Sprintf(writerFormat+"\n", lyon.get().Egress, 0, "paris"): "m0 EVENT 1 | 10 end",
		list: replaced,
		list + fmt.Sprintf(writerFormat+"\n", "EG_2", 5, "brest"): replaced,
		"#EXTM3U\nother.ts\n": replaced,
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDisk(t)
			_, _ = d.Write(t.Context(), "tv/all.m3u8", []byte(existing))
			c := d.start(lyon.get, nil)
			run(c, 10, 11)
			d.finish(c, "")
			d.want("tv/all.m3u8", want)
		})
	}
}

func TestStorageFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		rejected := map[string]bool{"tv/all.m3u8": true, "tv/a b_00002.ts": true}
		d.reject = func(name string) bool { return rejected[name] }
		c := d.start(paris.get, nil)
		run(c, 0, 4)
		clear(rejected)
		d.finish(c, "rejected 1 of the segments")
		d.want("tv/all.m3u8", "m0 EVENT 0 1 | 3 end")

		rejected["tv/all.m3u8"] = true
		c = d.start(lyon.get, nil)
		if _ = c.Close(t.Context()); !errors.Is(c.Results().Err(), storage.ErrUnavailable) {
			t.Errorf("without a final playlist: %v", c.Results().Err())
		}
	})
}

func FuzzParsePlaylist(f *testing.F) {
	f.Add(playlist{sequence: 3, discontinuities: 1, segments: []segment{{"a.ts", origin, time.Second, true, paris}}, ended: true, writer: lyon}.event(time.Second))
	f.Fuzz(func(t *testing.T, data []byte) {
		if p, ok := parsePlaylist(data); ok {
			p.live(time.Second)
			if again, ok := parsePlaylist(p.event(time.Second)); ok && (len(again.segments) != len(p.segments) || again.writer != p.writer) {
				t.Errorf("%+v becomes %+v", p, again)
			}
		}
	})
}
