package cast

import (
	"net/url"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"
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
				Segments: &Segments{Files: files, Prefix: n.Prefix, Playlist: n.Playlist, Length: time.Second},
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
