package blob

import (
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/filesystem"
)

const (
	// ObjectLimit is the largest object, in bytes. It is 5 s of a recording at 400 Mbit/s.
	ObjectLimit = 256 << 20
	// transferPrefix starts the name of a file that is still being written.
	transferPrefix = ".transfer-"
	// transferTimeout is how long such a file may go without a segment. It is far longer than a call.
	transferTimeout = 10 * time.Minute
)

var (
	namePattern = regexp.MustCompile(`^[\w-][\w.-]{0,127}$`)
	errInvalid  = status.Error(codes.InvalidArgument, "invalid name, size or offset of an object")
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
)

func validName(name string) bool {
	return namePattern.MatchString(name) && !strings.HasSuffix(name, ".next")
}

// Object describes a stored object.
type Object struct {
	Name string
	Size int64 // bytes
}

func (o Object) compareName(name string) int { return strings.Compare(o.Name, name) }

// disk is the directory of a Space. It has no index, because nodes can share a directory, and features delete files in
// it. It is safe for concurrent use.
type disk struct {
	dir     string
	mode    fs.FileMode
	durable bool

	installing sync.Mutex // makes comparing and replacing an object one step
}

func (d *disk) path(owner, name string) string { return filepath.Join(d.dir, owner, name) }

// readDir takes a directory that does not exist for an empty one.
func readDir(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}

func (d *disk) owners() (owners []string, err error) {
	entries, err := readDir(d.dir)
	for _, e := range entries {
		if e.IsDir() && validName(e.Name()) {
			owners = append(owners, e.Name())
		}
	}
	return owners, err
}

func (d *disk) list(owner, prefix string) (objects []Object, err error) {
	if !validName(owner) {
		return nil, errInvalid
	}
	entries, err := readDir(d.path(owner, ""))
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), prefix) || !e.Type().IsRegular() || !validName(e.Name()) {
			continue
		}
		if info, err := e.Info(); err == nil { // otherwise it has just been deleted
			objects = append(objects, Object{e.Name(), info.Size()})
		}
	}
	return objects, err
}

// tidy deletes an owner's abandoned transfers, and reports whether it has neither objects nor transfers left.
func (d *disk) tidy(owner string, now time.Time) (empty bool, err error) {
	entries, err := readDir(d.path(owner, ""))
	empty = err == nil
	for _, e := range entries {
		transfer, ok := strings.CutPrefix(e.Name(), transferPrefix)
		if !ok {
			empty = empty && !validName(e.Name())
		} else if info, err := e.Info(); err != nil || now.Sub(info.ModTime()) < transferTimeout || d.abandon(owner, transfer) != nil {
			empty = false
		}
	}
	return empty, err
}

func (d *disk) writeSegment(owner, transfer string, offset int64, data []byte) error {
	searchable := d.mode | d.mode>>2&0o111
	if err := os.MkdirAll(d.path(owner, ""), searchable); err != nil {
		return err
	}
	f, err := os.OpenFile(d.path(owner, transferPrefix+transfer), os.O_WRONLY|os.O_CREATE, d.mode)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(data, offset); err == nil && d.durable {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// readSegment also returns the size of the object.
func (d *disk) readSegment(owner, name string, offset int64) (data []byte, size int64, err error) {
	f, err := os.Open(d.path(owner, name))
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, 0, err
	}
	data = make([]byte, min(max(info.Size()-offset, 0), SegmentSize))
	_, err = io.ReadFull(io.NewSectionReader(f, offset, SegmentSize), data)
	return data, info.Size(), err
}

// abandon deletes a transfer, and its owner's directory if that has nothing else.
func (d *disk) abandon(owner, transfer string) error {
	if err := os.Remove(d.path(owner, transferPrefix+transfer)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_ = os.Remove(d.path(owner, ""))
	return nil
}

func checksumOf(data []byte) uint32 { return crc32.Checksum(data, castagnoli) }

// verify returns an error unless a transfer is whole. It can lack segments if its directory was deleted meanwhile.
func (d *disk) verify(owner, transfer string, want uint32) error {
	data, err := os.ReadFile(d.path(owner, transferPrefix+transfer))
	if err == nil && checksumOf(data) != want {
		return errors.New("the copy of an object is damaged")
	}
	return err
}

// install renames a transfer, unless the object exists and is at least as long. latest replaces it in any case.
func (d *disk) install(owner, name, transfer string, latest bool) (installed bool, err error) {
	if installed, err = d.replace(d.path(owner, transferPrefix+transfer), d.path(owner, name), latest); !installed {
		return false, errors.Join(err, d.abandon(owner, transfer))
	}
	if d.durable {
		err = errors.Join(filesystem.SyncDirIfSupported(d.path(owner, "")), filesystem.SyncDirIfSupported(d.dir))
	}
	return true, err
}

func (d *disk) replace(from, to string, latest bool) (bool, error) {
	d.installing.Lock()
	defer d.installing.Unlock()
	next, err := os.Stat(from)
	if err != nil {
		return false, err
	}
	if old, err := os.Stat(to); err == nil && !latest && old.Size() >= next.Size() {
		return false, nil
	}
	err = os.Rename(from, to)
	return err == nil, err
}
