// Package file reads and writes the files of a recording.
//
// A recording in progress is a sequence of chunks. Each chunk is a Matroska file a few seconds long that is
// playable on its own, whatever codecs it contains. When the recording ends, Join remuxes the samples into one file in
// a container that suits the codecs: WebM, MP4 or Ogg. Nothing is decoded.
package file

import (
	"time"

	"maille/relay/codec"
)

// Track is one track of a file.
type Track struct {
	// Number starts at 1 and is the same in all chunks of a recording.
	Number int
	// UID identifies the room track that was recorded, so that a node that takes over the recording can recognize it.
	UID uint64
	// Name is a human-readable label that says whose track this is.
	Name  string
	Codec codec.Codec
	// Width and Height are in pixels. They are 0 for audio.
	Width, Height int
	// Private is the decoder configuration, in the format of Matroska's CodecPrivate.
	Private []byte
}

// Video reports whether t is a video track.
func (t Track) Video() bool { return t.Codec != codec.Opus && t.Codec != Notes }

// VideoTracks counts the video tracks in a list.
func VideoTracks(tracks []Track) (n int) {
	for _, t := range tracks {
		if t.Video() {
			n++
		}
	}
	return n
}

// Notes is the codec of the metadata track, which players do not display. The track exists only in chunks.
const Notes = codec.Unknown

// Sample is an encoded video frame or audio packet.
type Sample struct {
	Track int // track number
	// Time is the presentation time, relative to the start of the recording.
	Time time.Duration
	Key  bool
	Data []byte
}
