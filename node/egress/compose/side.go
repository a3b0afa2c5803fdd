package compose

import "strings"

// Side is the stereo channel that a track is mixed into.
type Side int

// The values match LiveKit's AudioChannel.
const (
	Both Side = iota
	Left
	Right
)

// sides holds the suffixes that Title appends.
var sides = [...]string{Left: " (left)", Right: " (right)"}

// Title returns a track title that encodes the track's stereo channel. The title is stored with the track, so that
// channel assignments survive a takeover by another node.
func Title(name string, s Side) string { return name + sides[s] }

func sideOf(title string) Side {
	for _, s := range []Side{Left, Right} {
		if strings.HasSuffix(title, sides[s]) {
			return s
		}
	}
	return Both
}
