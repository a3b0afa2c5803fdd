package assets

import (
	"strings"
	"testing"

	"maille/mesh/rpc"
	"maille/node/util/version"
)

func TestLatestReleaseIsArchived(t *testing.T) {
	if len(archived()[version.Release]) == 0 {
		t.Errorf("run sh deploy/archive-pages.sh %s, and commit the archive", version.Release)
	}
}

func TestFilesOfVersion130(t *testing.T) {
	h := Unbundled("node/web/page")
	const hash = "5e068d6836057853e1bc95a8" // of app.js, from the HTML of v1.3.0
	for url, want := range map[string]string{
		"/assets/app.js?v=" + hash:                    cacheForever,
		"/assets/app.js?v=" + strings.Repeat("0", 24): Revalidate,
		"/assets/app.js":                              Revalidate,
	} {
		w := get(h, url)
		if got := w.Header().Get("Cache-Control"); got != want || hashOf(w.Body.Bytes()) != hash {
			t.Errorf("%s: HTTP %d with %q", url, w.Code, got)
		}
	}
	for _, name := range []string{"index.html", "", "browser", "..%2f..%2fmeet%2fpage%2fmain.js"} {
		expectMissing(t, h, "/assets/"+name)
	}
}

func TestArchiveSizeIsLimited(t *testing.T) {
	half := newFile("half.js", make([]byte, maxArchiveSize/2))
	if _, err := unpack(pack(release{"a.js": half})); err != nil {
		t.Error(err)
	}
	if _, err := unpack(pack(release{"a.js": half, "b.js": half})); err == nil {
		t.Error("an archive above the limit was accepted")
	}
}

// A peer of the previous release has the same limits.
func TestOwnBundlesFitOneMessage(t *testing.T) {
	packed := pack(current())
	if files, err := unpack(packed); err != nil || len(files) != len(current()) || len(packed) > rpc.MaxMessage/2 {
		t.Errorf("%d files in %d bytes: %v", len(files), len(packed), err)
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(pack(releaseOf("// a release")))
	f.Fuzz(func(t *testing.T, packed []byte) {
		if files, err := unpack(packed); (files == nil) == (err == nil) {
			t.Errorf("%d files, and the error %v", len(files), err)
		}
	})
}
