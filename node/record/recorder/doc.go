// Package recorder records tracks of a room on one node.
//
// A Recorder reads the tracks that it is given, in one goroutine, and makes pieces of some seconds; a
// second goroutine stores them. Finish makes one file of the pieces, on any node that reaches the
// store. So a recording whose node fails loses no more than its last piece, and another Recorder can
// continue it.
package recorder

import (
	"time"

	"maille/relay/track"
)

// Source is a track of the room that is to be recorded.
type Source struct {
	// Sid names the publication.
	Sid string
	// Identity is whose it is. The tracks of one participant have one clock.
	Identity string
	// Line is the track of the file that it goes to. A participant who comes back publishes new tracks,
	// which continue the lines of the old ones.
	Line string
	// Title describes the line to people.
	Title string
	Track *track.Track
	// Muted sources are silent, whatever arrives.
	Muted bool
	// Spatial is the highest spatial layer or simulcast encoding to record.
	Spatial uint8
}

// Scene is what there is to record at one time.
type Scene struct {
	Sources []Source
	// People and Layout are noted in the recording, if it is to be composed. People may be nil.
	People []Person
	Layout string
}

const (
	// pieceTime is how long a piece is at most. At keyframeAfter a keyframe is asked for, so that the
	// next piece plays by itself.
	pieceTime     = 5 * time.Second
	keyframeAfter = 4500 * time.Millisecond
	// livePiece is how long a piece is that somebody waits for.
	livePiece = 2 * time.Second
	// drafts of the running piece are stored at this interval, so that a node that fails loses less than
	// a piece, also while the storage is slow.
	draftEvery = 2 * time.Second
	// tick is how often packets are read. Nobody waits for them.
	tick = 50 * time.Millisecond
	// settle is how long packets are still waited for after the end.
	settle = time.Second
)
