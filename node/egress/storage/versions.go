package storage

import (
	"errors"
	"strconv"
	"strings"
)

// Version describes one node's build of the file that has a recording's requested name. While the chunks exist, each
// one has a marker among them: an empty object whose name holds these fields.
type Version struct {
	Node     string // at most 8 characters, without "-"
	OriginNs int64  // versions with different origins are different files
	// Samples counts the video frames and audio packets that the file was built from. More is better.
	Samples int64
	Size    int64
	// Pending is set while the node may still be uploading the file.
	Pending bool
}

const (
	// openMarker exists from the start of a recording until a node is about to delete chunks.
	openMarker                 = ".open"
	writingMarker, wroteMarker = ".writing", ".wrote"
	markerBase                 = 36 // keeps a marker within the limit of chunkName
)

func (v Version) marker() string {
	fields := []string{wroteMarker, v.Node}
	if v.Pending {
		fields[0] = writingMarker
	}
	for _, n := range []int64{v.OriginNs, v.Samples, v.Size} {
		fields = append(fields, strconv.FormatInt(n, markerBase))
	}
	return strings.Join(fields, "-")
}

func parseMarker(name string) (v Version, ok bool) {
	fields := strings.Split(name, "-")
	if len(fields) != 5 || fields[0] != writingMarker && fields[0] != wroteMarker {
		return v, false
	}
	var numbers [3]int64
	for i := range numbers {
		var err error
		if numbers[i], err = strconv.ParseInt(fields[2+i], markerBase, 64); err != nil {
			return v, false
		}
	}
	return Version{fields[1], numbers[0], numbers[1], numbers[2], fields[0] == writingMarker}, true
}

// ErrTaken means that another node has stored the file with more media, or with media whose chunks are gone.
var ErrTaken = errors.New("another node has already stored the file")

// object is what a bucket has under a name.
type object struct {
	exists bool
	size   int64
	etag   string
}

// markers is the state of the markers of a recording's file.
type markers struct {
	open     bool // no chunk has been deleted
	versions []Version
}

// allow reports whether a version may take the requested name, which now has current. See Offer for mayCreate.
func (m markers) allow(v Version, current object, mayCreate bool) bool {
	explained := false
	for _, other := range m.versions {
		stored := current.exists && current.size == other.Size
		switch {
		case other.OriginNs != v.OriginNs && (stored || other.Pending):
			return false
		case other.OriginNs != v.OriginNs:
		case other.Samples > v.Samples && (stored || !other.Pending):
			return false
		case other.Samples == v.Samples && stored && !other.Pending && other.Node != v.Node && !mayCreate:
			return false // it would gain nothing, and the listed size and duration may be the other's
		case stored:
			explained = true
		}
	}
	// With all chunks still there, an object without a marker is an earlier recording's, which a request may replace.
	return m.open || explained || !current.exists && mayCreate
}
