package assets

import (
	"testing"

	"maille/mesh/rpc"
	"maille/node/util/version"
)

func TestLatestReleaseIsArchived(t *testing.T) {
	if len(archived()[version.Release]) == 0 {
		t.Errorf("run sh deploy/archive-pages.sh %s, and commit the archive", version.Release)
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
