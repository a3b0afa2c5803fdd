package egress

import (
	"time"

	"maille/node/egress/timeline"
	"maille/proto/livekit"
)

// StoredFile is a finished file of a recording. A recording can have several, which may overlap.
type StoredFile struct {
	Room, EgressID string
	Info           *livekit.FileInfo
	// Gaps is where the file lacks media, as offsets in the file.
	Gaps timeline.Spans
	// Samples counts the video frames and audio packets that the file was built from.
	Samples int64
	// Started and Ended are the times of the whole recording, by the same clock as Info. Ended is zero while the
	// recording continues.
	Started, Ended time.Time
	// Regions is where the file may be processed, or empty if there is no limit.
	Regions []string
}

// OnStored sets the function to call after this node has written a file to record.s3 or record.dir. Unlike
// egress_ended, that includes a file which the node finishes when it returns from a failure. Several nodes can report
// the same name, which then holds the version with the most Samples. fn must not block. Call OnStored before
// Start.
func (s *Service) OnStored(fn func(StoredFile)) { s.workspace.onStored = fn }

// DiscardIf sets the function that reports whether an ended recording has been deleted or has expired. Its remaining
// chunks are then deleted instead of becoming a file. Call DiscardIf before Start.
func (s *Service) DiscardIf(fn func(room, egressID string) bool) { s.workspace.deleted = fn }
