package cast

import (
	"crypto/rand"
	"path"
	"strings"
)

// tagSize is the number of random characters in a takeoverTag, which makes 30 bits.
const tagSize = 6

// takeoverTag returns a suffix for the names of the segments or images of a node that has taken over. The previous node
// may have used more numbers than it reported, or may still be running.
func takeoverTag() string { return "_" + strings.ToLower(rand.Text()[:tagSize]) }

// Names holds the file names of an HLS output.
type Names struct{ Prefix, Playlist, Live string }

// Name completes the file names given in a request. A missing name is derived from the others, or from fallback if
// there are none. All files are in or below the playlist's directory.
func Name(prefix, playlist, live, fallback string) Names {
	dir, list := path.Split(playlist)
	subdir, first := path.Split(prefix)
	if dir == "" {
		dir, subdir = subdir, ""
	} else if subdir == dir {
		subdir = ""
	}
	list = stem(list)
	if list == "" {
		list = first
	}
	if list == "" {
		list = fallback
	}
	if first == "" {
		first = list
	}
	out := Names{Prefix: dir + subdir + first, Playlist: dir + list + ".m3u8"}
	if live = stem(path.Base(live)); live != "" && live != "." {
		out.Live = dir + live + ".m3u8"
	}
	return out
}

// stem removes the extension from a playlist name.
func stem(name string) string {
	if path.Ext(name) == ".m3u8" {
		return name[:len(name)-len(".m3u8")]
	}
	return name
}
