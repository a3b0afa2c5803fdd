package attachments

import (
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/blob"
	meetpb "maille/proto/meet"
)

// listingLife is how long a list of a file's blocks is cached. That of the largest file takes about 500 kB.
const listingLife = time.Minute

var errNoSpace = status.Error(codes.ResourceExhausted, "there is no space for the file")

// file is what this node knows about an attachment.
type file struct {
	*meetpb.Attachment // replaced, but never modified
	// stub is true if this node has blocks but no record. It then only knows what ownerOf encodes.
	stub bool
	// saved is true if this version of the record is on this node's disk.
	saved bool
	// doubted is true for a file from before the restart, until the other nodes have said whether it was deleted.
	doubted bool

	reserved bool      // this node has set aside the file's size
	written  int64     // the bytes of its blocks on this node, as last measured
	touched  time.Time // when a block last arrived

	rooms  []string // the SIDs of its meeting's rooms when this node last saw it running
	lapsed bool     // the last Sweep has found its meeting over

	checked  time.Time // when checkUpload last measured it
	uploaded int64     // the bytes that all nodes had then

	// filling has capacity 1, and is held while a download fetches blocks.
	filling chan struct{}
	listing *latest[*blob.Listing]
}

// follow notes the rooms of the file's meeting. A record from a time without a quorum gets them too.
func (f *file) follow(rooms []string) {
	if f.rooms = rooms; len(f.Rooms) == 0 && len(rooms) > 0 && !f.stub {
		f.Attachment, f.saved = proto.CloneOf(f.Attachment), false
		f.Rooms = rooms
	}
}

type meetingFiles struct {
	files  map[string]*file // by ID
	survey *latest[survey]
}

// index holds the files that this node knows, and accounts for their space. It does no I/O except through free, and is
// safe for concurrent use.
type index struct {
	free func() (uint64, bool) // of the disk, in bytes

	mu       sync.Mutex // guards the fields below, and the files
	meetings map[string]*meetingFiles
	usage    usage
}

func newIndex(free func() (uint64, bool)) *index {
	return &index{free: free, meetings: make(map[string]*meetingFiles)}
}

// meeting, lookUp, insert, records and release require that the caller holds mu.
func (x *index) meeting(id string) *meetingFiles {
	if x.meetings[id] == nil {
		x.meetings[id] = &meetingFiles{make(map[string]*file), newLatest[survey]()}
	}
	return x.meetings[id]
}

func (x *index) lookUp(meeting, id string) *file {
	if m := x.meetings[meeting]; m != nil {
		return m.files[id]
	}
	return nil
}

func (x *index) insert(a *meetpb.Attachment, stub bool) *file {
	f := &file{Attachment: a, stub: stub, rooms: a.Rooms, filling: make(chan struct{}, 1), listing: newLatest[*blob.Listing]()}
	x.meeting(a.Meeting).files[a.Id] = f
	x.usage.files++
	return f
}

// records returns those of a's round that a function selects.
func (x *index) records(a *meetpb.Attachment, selects func(*file) bool) (out []*meetpb.Attachment) {
	for _, f := range x.meeting(a.Meeting).files {
		if f.Round == a.Round && selects(f) {
			out = append(out, f.Attachment)
		}
	}
	return out
}

func (x *index) release(f *file) {
	if f.reserved {
		x.usage.reserved -= f.Size
	}
	x.usage.written -= f.written
	f.reserved, f.written = false, 0
}

func (x *index) get(meeting, id string) (file, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if f := x.lookUp(meeting, id); f != nil {
		return *f, true
	}
	return file{Attachment: new(meetpb.Attachment)}, false
}

func (x *index) list(meeting string) (files []file) {
	x.updateAll(meeting, func(f *file) { files = append(files, *f) })
	return files
}

func (x *index) meetingIDs() []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Sorted(maps.Keys(x.meetings))
}

func (x *index) surveyOf(meeting string) *latest[survey] {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.meeting(meeting).survey
}

// update calls fn unless the file is unknown.
func (x *index) update(a *meetpb.Attachment, fn func(*file)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if f := x.lookUp(a.Meeting, a.Id); f != nil {
		fn(f)
	}
}

// updateAll calls fn for the files of a meeting, or for those of all if it is empty.
func (x *index) updateAll(meeting string, fn func(*file)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	meetings := x.meetings
	if meeting != "" {
		meetings = map[string]*meetingFiles{meeting: x.meeting(meeting)}
	}
	for _, m := range meetings {
		for _, f := range m.files {
			fn(f)
		}
	}
}

// add adds a new file, unless that exceeds the quotas of its meeting.
func (x *index) add(a *meetpb.Attachment) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	fits := fitsMeeting(a, x.records(a, func(f *file) bool { return !f.lapsed }), meetingSizeLimit)
	if fits {
		x.insert(a, false)
	}
	return fits
}

// learn merges a record. A deletion is final. saved says whether the record is from this node's disk.
func (x *index) learn(a *meetpb.Attachment, saved bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	f := x.lookUp(a.Meeting, a.Id)
	if f == nil {
		f = x.insert(a, false)
	}
	if a.Deleted {
		x.release(f)
	}
	switch {
	case f.stub, a.Deleted && !f.Deleted, a.Deleted == f.Deleted && len(a.Rooms) > 0 && len(f.Rooms) == 0:
		f.Attachment, f.stub, f.saved, f.rooms = a, false, saved, a.Rooms
	case a.Deleted == f.Deleted && len(a.Rooms) >= len(f.Rooms):
		f.saved = f.saved || saved
	}
}

// hasSpaceForRecord reports whether a file is known, or this node may know another.
func (x *index) hasSpaceForRecord(meeting, id string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.lookUp(meeting, id) != nil || x.usage.files < nodeFileLimit
}

// reserve sets aside the space of a file before each of its blocks, unless that has been done.
func (x *index) reserve(a *meetpb.Attachment, now time.Time) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch f := x.lookUp(a.Meeting, a.Id); {
	case f != nil && f.Deleted:
		return blob.ErrDeleted
	case f == nil || !f.reserved:
		x.usage.free = nodeSizeLimit + reserveSize
		if free, known := x.free(); known {
			x.usage.free = int64(min(free, nodeSizeLimit+reserveSize))
		}
		if !fitsNode(a, x.records(a, func(f *file) bool { return f.reserved }), x.usage) {
			return errNoSpace
		}
	}
	x.hold(a, now)
	return nil
}

// found accounts for blocks that are on the disk already.
func (x *index) found(a *meetpb.Attachment, now time.Time) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.hold(a, now)
}

// hold requires that the caller holds mu.
func (x *index) hold(a *meetpb.Attachment, now time.Time) {
	f := x.lookUp(a.Meeting, a.Id)
	if f == nil {
		f = x.insert(a, a.Uploader == "")
	}
	if f.touched = now; !f.reserved && !f.Deleted {
		f.reserved = true
		x.usage.reserved += f.Size
	}
}

func (x *index) setWritten(a *meetpb.Attachment, written int64) {
	x.update(a, func(f *file) {
		if f.reserved {
			x.usage.written += written - f.written
			f.written = written
		}
	})
}

func (x *index) writtenBytes() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.usage.written
}

func (x *index) remove(a *meetpb.Attachment) {
	x.update(a, func(f *file) {
		x.release(f)
		delete(x.meetings[f.Meeting].files, f.Id)
		x.usage.files--
	})
}

// forgetIdle frees the memory of meetings without files, and of old listings.
func (x *index) forgetIdle(now time.Time) {
	x.updateAll("", func(f *file) { f.listing.forgetBefore(now.Add(-listingLife)) })
	x.mu.Lock()
	defer x.mu.Unlock()
	maps.DeleteFunc(x.meetings, func(_ string, m *meetingFiles) bool { return len(m.files) == 0 })
}
