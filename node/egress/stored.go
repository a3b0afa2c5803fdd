package egress

import (
	"context"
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

// Safety says whether a node still needs the chunks from which a file was built.
type Safety int

const (
	// Safe means that the loss of another node's disk would not lose the file, or that nobody wants it any more.
	Safe Safety = iota
	// AtRisk means that its only copy is on another node.
	AtRisk
	// Lost means that no node can deliver it, so it must be built again.
	Lost
)

// Archive keeps the files that belong to the cluster, instead of a backend. Its methods are called concurrently.
type Archive interface {
	// Keeps reports whether a file in record.s3 or record.dir is one of those.
	Keeps(room, filename string) bool
	// AddRecording is called after this node has written any file there. Unlike egress_ended, that includes a file
	// which the node finishes when it returns from a failure. Several nodes can report the same name, which then holds
	// the version with the most Samples. AddRecording must not block.
	AddRecording(StoredFile)
	// SafetyOf describes a file that it Keeps.
	SafetyOf(ctx context.Context, room, filename string) Safety
	// Discarded reports whether an ended recording has been deleted or has expired. Its remaining chunks are then
	// deleted instead of becoming a file.
	Discarded(room, egressID string) bool
}

// safety asks the Archive about the files on disks that this node knows of, by name.
func (f *finisher) safety(ctx context.Context) map[string]Safety {
	out, archive := make(map[string]Safety), f.workspace.archive
	for _, file := range f.known() {
		if f.copies != nil && archive.Keeps(f.info.RoomName, file.Filename) {
			out[file.Filename] = archive.SafetyOf(ctx, f.info.RoomName, file.Filename)
		}
	}
	return out
}
