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
	// The guests at one address may be one person, so they leave half of the meeting's quota to the others.
	sourceSizeLimit = meetingSizeLimit / 2
	sourceFileLimit = meetingFileLimit / 2
	// meetingFileLimit keeps the answer to a survey below 50 kB.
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
	fits := func(sizeLimit int64, fileLimit int, counts func(*meetpb.Attachment) bool) bool {
		size, files := a.Size, 1
		for _, other := range others {
			if counts(other) {
				files++
				if !other.Deleted {
					size += other.Size
				}
			}
		}
		return size <= sizeLimit && files <= fileLimit
	}
	sameUploader := func(b *meetpb.Attachment) bool { return a.Uploader != "" && b.Uploader == a.Uploader }
	return fits(uploaderSizeLimit, uploaderFileLimit, sameUploader) &&
		fits(sourceSizeLimit, sourceFileLimit, func(b *meetpb.Attachment) bool { return a.Source != "" && b.Source == a.Source }) &&
		fits(limit, meetingFileLimit, func(*meetpb.Attachment) bool { return true })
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
