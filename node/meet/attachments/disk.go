package attachments

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	meetpb "maille/proto/meet"
)

// validID accepts the results of rand.Text, which are safe as file names.
var validID = regexp.MustCompile(`^[A-Z2-7]{26,64}$`).MatchString

var (
	errNoCopy  = status.Error(codes.NotFound, "this node does not have that part of the attachment")
	errNoSpace = status.Error(codes.ResourceExhausted, "this node has no space for the attachment")
)

// replica is this node's copy of an attachment. Its file only grows, and is never overwritten.
type replica struct {
	*meetpb.Attachment
	used time.Time
	// filling has capacity 1, and is held while a download fetches the next chunk from another node.
	filling chan struct{}
}

// disk holds this node's copies. Their records are only in memory, and files are not synced, because a restart deletes
// them. It is safe for concurrent use.
type disk struct {
	dir       string
	free      func(dir string) (uint64, bool)
	usedBytes atomic.Int64 // usage.written, for readers that must not wait for the disk

	mu       sync.Mutex                     // guards the fields below, and the replicas
	meetings map[string]map[string]*replica // by meeting and ID
	usage    usage
}

func newDisk(dir string, free func(string) (uint64, bool)) *disk {
	return &disk{dir: dir, free: free, meetings: make(map[string]map[string]*replica)}
}

func (d *disk) path(id string) string { return filepath.Join(d.dir, id) }

// get returns a record, or nil.
func (d *disk) get(meeting, id string) *meetpb.Attachment {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.meetings[meeting][id]; r != nil {
		return proto.CloneOf(r.Attachment)
	}
	return nil
}

func (d *disk) list(meeting string) (list []*meetpb.Attachment) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.meetings[meeting] {
		list = append(list, proto.CloneOf(r.Attachment))
	}
	return list
}

func (d *disk) meetingIDs() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.meetings))
}

// reserve creates an empty copy, unless there is one.
func (d *disk) reserve(a *meetpb.Attachment) (*replica, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.meetings[a.Meeting][a.Id]; r != nil {
		return r, nil
	}
	if err := os.MkdirAll(d.dir, 0o700); err != nil {
		return nil, err
	}
	d.usage.free = nodeSizeLimit + reserveSize
	if free, known := d.free(d.dir); known {
		d.usage.free = int64(min(free, nodeSizeLimit+reserveSize))
	}
	var others []*meetpb.Attachment
	for _, r := range d.meetings[a.Meeting] {
		others = append(others, r.Attachment)
	}
	if !fitsNode(a, others, d.usage) {
		return nil, errNoSpace
	}
	f, err := os.OpenFile(d.path(a.Id), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	r := &replica{Attachment: proto.CloneOf(a), used: time.Now(), filling: make(chan struct{}, 1)}
	r.Stored, r.Deleted = 0, false
	if d.meetings[a.Meeting] == nil {
		d.meetings[a.Meeting] = make(map[string]*replica)
	}
	d.meetings[a.Meeting][a.Id] = r
	d.usage.files++
	d.usage.reserved += a.Size
	return r, f.Close()
}

// use returns a copy that has at least the given bytes, and how many it has.
func (d *disk) use(meeting, id string, needed int64) (r *replica, stored int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r = d.meetings[meeting][id]; r == nil || r.Deleted || r.Stored < needed {
		return nil, 0, errNoCopy
	}
	r.used = time.Now()
	return r, r.Stored, nil
}

// write appends the part of a chunk that the copy lacks. It refuses a chunk that would leave a gap.
func (d *disk) write(meeting, id string, offset int64, data []byte) error {
	r, stored, err := d.use(meeting, id, offset)
	end := offset + int64(len(data))
	switch {
	case err != nil:
		return err
	case offset < 0 || end > r.Size:
		return errNoCopy
	case end <= stored:
		return nil
	}
	f, err := os.OpenFile(d.path(id), os.O_WRONLY, 0)
	if err != nil {
		return unlessDropped(err)
	}
	_, err = f.WriteAt(data[stored-offset:], stored)
	if err = cmp.Or(err, f.Close()); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.Deleted {
		return errNoCopy
	}
	d.setStored(r, max(r.Stored, end))
	return nil
}

func (d *disk) setStored(r *replica, stored int64) {
	d.usage.written += stored - r.Stored
	r.Stored = stored
	d.usedBytes.Store(d.usage.written)
}

// read takes an offset that is not negative. It returns fewer bytes only at the end of the file.
func (d *disk) read(meeting, id string, offset, length int64) ([]byte, error) {
	r, stored, err := d.use(meeting, id, offset+1)
	if err != nil {
		return nil, err
	}
	end := min(offset+length, r.Size)
	if end > stored {
		return nil, errNoCopy
	}
	f, err := os.Open(d.path(id))
	if err != nil {
		return nil, unlessDropped(err)
	}
	defer f.Close()
	data := make([]byte, end-offset)
	_, err = f.ReadAt(data, offset)
	return data, err
}

func unlessDropped(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return errNoCopy
	}
	return err
}

// delete removes a copy's bytes, and keeps its record.
func (d *disk) delete(meeting, id string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.meetings[meeting][id]; r != nil {
		return d.release(r)
	}
	return nil
}

func (d *disk) release(r *replica) error {
	if !r.Deleted {
		d.setStored(r, 0)
		d.usage.reserved -= r.Size
		r.Deleted = true
	}
	if err := os.Remove(d.path(r.Id)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// drop removes the copies of a meeting that expired selects, with their records. expired may update Rooms. The record
// of a file that cannot be removed stays, so that the next call retries.
func (d *disk) drop(meeting string, expired func(*replica) bool) (failures error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, r := range d.meetings[meeting] {
		if !expired(r) {
			continue
		}
		if err := d.release(r); err != nil {
			failures = cmp.Or(failures, err)
			continue
		}
		delete(d.meetings[meeting], id)
		d.usage.files--
	}
	if len(d.meetings[meeting]) == 0 {
		delete(d.meetings, meeting)
	}
	return failures
}

// erase also removes the files that have no record.
func (d *disk) erase() (err error) {
	for _, meeting := range d.meetingIDs() {
		err = cmp.Or(err, d.drop(meeting, func(*replica) bool { return true }))
	}
	return cmp.Or(os.RemoveAll(d.dir), err)
}
