// Package recorder records the tracks of a room on one node.
//
// A Recorder reads its tracks in one goroutine and cuts them into chunks of a few seconds; a second goroutine stores
// the chunks. Package footage reads them back, on any node that can reach the store. If the recording node fails, at
// most the last chunk is lost, and another Recorder can continue the recording.
package recorder

import (
	"image"
	"time"

	"maille/node/egress/file"
	"maille/relay/track"
)

// Source is a room track to be recorded.
type Source struct {
	// Sid identifies the publication.
	Sid string
	// Identity is the publisher's identity. All tracks of a participant share one clock.
	Identity string
	// Line identifies the track in the file that this source is written to. A participant who rejoins publishes new
	// tracks, which continue the same lines as the old ones.
	Line string
	// Title is a human-readable name for the line.
	Title string
	Track *track.Track
	// Muted discards any media that arrives for the source.
	Muted bool
	// LevelOnly marks audio that is not stored. Its level only helps to find the active speaker.
	LevelOnly bool
	// ScreenShare marks video that may not change for hours.
	ScreenShare bool
	Simulcast   bool // see stream.Options
	// Spatial is the highest spatial layer or simulcast encoding to record, unless a Stage chooses it.
	Spatial uint8
	// Layers are the frame sizes that the publisher has declared, by spatial layer.
	Layers []image.Point
}

// Scene describes what to record at a given moment.
type Scene struct {
	Sources []Source
	// Present is set while a participant who is being recorded is in the room, with or without tracks.
	Present bool
	// Lost is set while nobody is present because the last participant has disappeared without leaving.
	Lost bool
	// Participants and Layout are stored as metadata in a recording that will be composited. Participants may be nil.
	Participants []file.Participant
	Layout       string
}

const (
	// chunkDuration is the maximum duration of a chunk. A keyframe is requested after keyframeAfter, so that the next
	// chunk is playable on its own.
	chunkDuration = 5 * time.Second
	keyframeAfter = 4500 * time.Millisecond
	// liveChunkDuration is the duration of a chunk when there are live outputs.
	liveChunkDuration = 2 * time.Second
	// draftInterval is how often a draft of the current chunk is stored, so that a node failure loses less than one
	// chunk even when the storage is slow.
	draftInterval = 2 * time.Second
	// pollInterval is how often packets are read. Recording is not latency-sensitive.
	pollInterval = 50 * time.Millisecond
	// drainTime is how long to wait for late packets after the recording ends.
	drainTime = time.Second
)
