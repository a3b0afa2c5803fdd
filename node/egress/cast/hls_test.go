package cast

import (
	"fmt"
	"net/url"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// A player that resolves the playlist's URIs finds exactly the stored segments, whatever their names contain.
func TestPlaylistURIs(t *testing.T) {
	for _, prefix := range []string{"a\n#EXT-X-ENDLIST\r\nb", `#"50% off?" é`, "data:text", "///host/a", "sub/a:b", "../a"} {
		synctest.Test(t, func(t *testing.T) {
			stored := make(map[string]string)
			files := filesFunc(func(name string, data []byte) { stored[path.Join("/", name)] = string(data) })
			n := Name(prefix, "tv/list", "", "")
			play(Config{
				Dir: t.TempDir(), Clock: time.Now().Add, Audio: true, Log: discard,
				Segments: &Segments{Files: files, Writer: paris.get, Prefix: n.Prefix, Playlist: n.Playlist, Length: time.Second},
			}, 2*time.Second)
			base, found := &url.URL{Scheme: "https", Host: "cdn", Path: "/tv/list.m3u8"}, 0
			for line := range strings.Lines(stored[base.Path]) {
				if strings.HasPrefix(line, "#EXT") {
					continue
				}
				if u, err := base.Parse(strings.TrimSpace(line)); err != nil || u.Host != "cdn" || stored[u.Path] == "" {
					t.Errorf("%q: the URI %q leads to %v: %v", prefix, line, u, err)
				}
				found++
			}
			if found != 2 {
				t.Errorf("%q: %d URIs", prefix, found)
			}
		})
	}
}

// The parameter sets of a 1080p stream.
var (
	testSPS = []byte{0x67, 0x42, 0xc0, 0x28, 0xd9, 0, 0x78, 2, 0x27, 0xe5, 0x84, 0, 0, 3, 0, 4, 0, 0, 3, 0, 0xf0, 0x3c, 0x60, 0xc9, 0x20}
	testPPS = []byte{0x68, 6, 7, 8}
)

// feed adds 10 audio packets and 10 video frames per second to a Cast, and waits until it has stored what it can.
func feed(c *Cast, from, to, keyInterval time.Duration) {
	const step = 100 * time.Millisecond
	for at := from; at < to; at += step {
		frame := unit{at: at, video: true, nalus: [][]byte{{byte(h264.NALUTypeNonIDR), 1}}}
		if frame.key = at%keyInterval == 0; frame.key {
			frame.nalus = [][]byte{testSPS, testPPS, {byte(h264.NALUTypeIDR), 1}}
		}
		_ = c.add(at+step, unit{at: at, key: true, aac: []byte{1, 2, 3}})
		_ = c.add(at+step, frame)
	}
	synctest.Wait()
}

// Every segment starts with the PAT and the PMT and continues the continuity counters (RFC 8216 section 3), and none
// exceeds the target duration (section 4.3.3.1), even if keyframes are rare.
func TestSegments(t *testing.T) {
	const packetSize, pmtPID = 188, 0x1000
	for _, keyInterval := range []time.Duration{time.Second, 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			var segments [][]byte
			var list string
			files := filesFunc(func(name string, data []byte) {
				if name == "all.m3u8" {
					list = string(data)
				} else {
					segments = append(segments, data)
				}
			})
			c := New(Config{
				Dir: t.TempDir(), Clock: time.Now().Add, Audio: true, Video: true, Log: discard,
				Segments: &Segments{Files: files, Writer: paris.get, Playlist: "all.m3u8", Length: time.Second},
			})
			feed(c, 0, 12*time.Second, keyInterval)
			_ = c.Close(t.Context())
			counters := make(map[int]byte)
			for n, data := range segments {
				for i := 0; i < len(data); i += packetSize {
					pid, counter := int(data[i+1]&0x1f)<<8|int(data[i+2]), data[i+3]&0xf
					if i == 0 && pid != 0 || i == packetSize && pid != pmtPID {
						t.Errorf("segment %d has PID %d at offset %d", n, pid, i)
					}
					if last, ok := counters[pid]; ok && counter != (last+1)&0xf {
						t.Fatalf("segment %d: the counter of PID %d jumps from %d to %d", n, pid, last, counter)
					}
					counters[pid] = counter
				}
			}
			var target, length float64
			for line := range strings.Lines(list) {
				_, _ = fmt.Sscanf(line, "#EXT-X-TARGETDURATION:%f", &target)
				if _, err := fmt.Sscanf(line, "#EXTINF:%f,", &length); err == nil && length >= target+0.5 {
					t.Errorf("a segment lasts %v s, and the target duration is %v s", length, target)
				}
			}
			if len(segments) < 4 {
				t.Errorf("%d segments", len(segments))
			}
		})
	}
}
