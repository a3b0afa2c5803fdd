package attachments

import meetpb "maille/proto/meet"

// Sizes are in bytes. A file counts with its full size from the start of its upload. A deleted file only counts
// against the numbers of files, because its record stays.
const (
	// tagSize is what AES-GCM adds to a file.
	tagSize = 16
	// An uploader can send two of the largest files, or a screenshot every minute of a long meeting.
	uploaderSizeLimit = 250_000_000
	uploaderFileLimit = 100
	// meetingFileLimit keeps the answer to a survey below 100 kB.
	meetingSizeLimit = 1_000_000_000
	meetingFileLimit = 500
	// A node holds at least ten meetings that are at their limits. Its records then take about 20 MB of memory.
	nodeSizeLimit = 10_000_000_000
	nodeFileLimit = 50_000
	// reserveSize is the free space that stays for Raft, the session history and recordings.
	reserveSize = 1_000_000_000
	// minMeetingsPerNode divides a small disk, so that one meeting cannot fill it.
	minMeetingsPerNode = 4
)

// fitsMeeting reports whether a meeting that has the other attachments may add one. limit is its size limit.
func fitsMeeting(a *meetpb.Attachment, others []*meetpb.Attachment, limit int64) bool {
	total, own, ownFiles := a.Size, a.Size, 1
	for _, other := range others {
		size := other.Size
		if other.Deleted {
			size = 0
		}
		total += size
		if other.Uploader == a.Uploader {
			own, ownFiles = own+size, ownFiles+1
		}
	}
	return total <= limit && len(others) < meetingFileLimit && own <= uploaderSizeLimit && ownFiles <= uploaderFileLimit
}

// usage describes one node.
type usage struct {
	files int
	// reserved is the full size of its copies, of which written is on the disk. free is what the disk has left.
	reserved, written, free int64
}

// fitsNode reports whether a node may add a copy to those that it has of the same meeting.
func fitsNode(a *meetpb.Attachment, others []*meetpb.Attachment, u usage) bool {
	capacity := min(nodeSizeLimit, u.free+u.written-reserveSize)
	return u.files < nodeFileLimit && u.reserved+a.Size <= capacity &&
		fitsMeeting(a, others, min(meetingSizeLimit, capacity/minMeetingsPerNode))
}
