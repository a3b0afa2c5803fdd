package storage

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"maille/mesh/filesystem"
)

// unfinishedDir is the subdirectory of the recording directory that holds the chunks of unfinished recordings.
const unfinishedDir = ".unfinished"

// maxDuplicates limits how many files with the same name are disambiguated with a number.
const maxDuplicates = 1000

// Disk stores a recording under a directory. No name can escape that directory, even through a symlink.
type Disk struct {
	root *os.Root
	id   string
}

// OpenDisk returns a store under dir for the recording whose chunks are named id. It creates dir if necessary.
func OpenDisk(dir, id string) (*Disk, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	return &Disk{root: root, id: id}, nil
}

// UnfinishedDir returns the directory under dir that has a subdirectory with the chunks of each recording.
func UnfinishedDir(dir string) string { return filepath.Join(dir, unfinishedDir) }

// Unfinished lists the recordings under dir that have chunks.
func Unfinished(dir string) (ids []string) {
	list, _ := os.ReadDir(UnfinishedDir(dir)) // does not exist before the first recording
	for _, e := range list {
		ids = append(ids, e.Name())
	}
	return ids
}

// Purge deletes the chunks of the recordings under dir that have had no new chunk since the given time, unless keep
// returns true for them. It returns the IDs of the purged recordings.
func Purge(dir string, since time.Time, keep func(id string) bool) (purged []string, err error) {
	list, err := os.ReadDir(UnfinishedDir(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range list {
		info, failed := e.Info() // a new chunk updates the directory's mtime
		if failed != nil || !info.ModTime().Before(since) || keep(e.Name()) {
			continue
		}
		if failed = os.RemoveAll(filepath.Join(dir, unfinishedDir, e.Name())); failed == nil {
			purged = append(purged, e.Name())
		}
		err = errors.Join(err, failed)
	}
	return purged, err
}

func (d *Disk) at(name string) string { return path.Join(unfinishedDir, d.id, name) }

// Announce makes Unfinished list the recording even if the node fails before its first chunk. Put reports any error.
func (d *Disk) Announce() { _ = d.root.MkdirAll(d.at(""), 0o750) }

// Put implements Store. The write is atomic.
func (d *Disk) Put(_ context.Context, name string, data []byte) error {
	if err := CheckSpace(d.root.Name()); err != nil {
		return err
	}
	if err := d.root.MkdirAll(d.at(""), 0o750); err != nil {
		return err
	}
	next := d.at(name) + ".next"
	if err := d.root.WriteFile(next, data, 0o640); err != nil {
		return err
	}
	return d.root.Rename(next, d.at(name))
}

func isChunk(name string) bool { return !isMarker(name) && !strings.HasSuffix(name, ".next") }

// entries returns the chunks, markers and temporary files.
func (d *Disk) entries() ([]fs.DirEntry, error) {
	list, err := fs.ReadDir(d.root.FS(), d.at(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return list, err
}

// List implements Store.
func (d *Disk) List(context.Context) (names []string, err error) {
	list, err := d.entries()
	for _, e := range list {
		if isChunk(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Get implements Store.
func (d *Disk) Get(_ context.Context, name string) (io.ReadCloser, error) {
	return d.root.Open(d.at(name))
}

// size returns the size of a chunk, or -1 if it does not exist.
func (d *Disk) size(name string) int64 {
	info, err := d.root.Stat(d.at(name))
	if err != nil {
		return -1
	}
	return info.Size()
}

// Name returns the name that Finish and Offer would now give to a file. It does not reserve that name.
func (d *Disk) Name(name string) string {
	name = cleanName(name)
	for i := 1; i < maxDuplicates; i++ {
		if _, err := d.root.Lstat(numbered(name, i)); err != nil {
			return numbered(name, i)
		}
	}
	return name
}

// numbered returns the name of the nth file that asks for name.
func numbered(name string, n int) string {
	if n == 1 {
		return name
	}
	return fmt.Sprintf("%s-%d%s", strings.TrimSuffix(name, path.Ext(name)), n, path.Ext(name))
}

// Finish writes a final file from size bytes of r. If a file with that name exists, a number is appended to the new
// name. The write is atomic. Until the chunks are deleted, another call with the same name replaces the same file.
func (d *Disk) Finish(_ context.Context, name string, r io.ReaderAt, size int64) (Placed, error) {
	return d.finish(name, reservationOf(name), r, size)
}

// Offer is like Finish, but replaces only a file of the same node and origin, because nodes may share the directory.
func (d *Disk) Offer(_ context.Context, name string, r io.ReaderAt, v Version, _ bool) (Placed, error) {
	if d.size(legacyReservation) > 0 {
		return d.finish(name, legacyReservation, r, v.Size)
	}
	return d.finish(name, reservationOf(fmt.Sprint(v.Node, v.OriginNs, name)), r, v.Size)
}

func (d *Disk) finish(name, reservation string, r io.ReaderAt, size int64) (Placed, error) {
	name, err := d.reserve(name, reservation)
	if err != nil {
		return Placed{}, err
	}
	next := d.at(reservation + ".whole")
	_ = d.root.Remove(next) // exists after a crash
	if !d.link(r, size, next) {
		err = d.create(next, io.NewSectionReader(r, 0, size))
	}
	if err == nil {
		err = d.root.Rename(next, name)
	}
	if err == nil {
		err = d.syncParents(name)
	}
	if err == nil {
		return Placed{name, filepath.Join(d.root.Name(), name)}, nil
	}
	_ = d.root.Remove(next)
	if info, statErr := d.root.Stat(name); statErr == nil && info.Size() == 0 { // not a file from an earlier call
		err = errors.Join(err, d.root.Remove(name), d.root.Remove(d.at(reservation)))
	}
	return Placed{}, err
}

// link gives r a second name if it is a whole file on the same file system. That needs no space, so a recording that has
// filled the disk still gets its file.
func (d *Disk) link(r io.ReaderAt, size int64, name string) bool {
	f, ok := r.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil || info.Size() != size {
		return false
	}
	source, err := filepath.Rel(d.root.Name(), f.Name())
	return err == nil && f.Sync() == nil && d.root.Chmod(source, 0o640) == nil && d.root.Link(source, name) == nil
}

// create writes a new file and syncs it.
func (d *Disk) create(name string, content io.Reader) error {
	f, err := d.root.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o640)
	if err != nil {
		return err
	}
	if _, err = io.Copy(Guard(f, d.root.Name()), content); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// syncParents makes a file's name survive a power failure, so that the source of its content may be deleted.
func (d *Disk) syncParents(name string) (err error) {
	for dir := name; err == nil && dir != path.Dir(dir); {
		dir = path.Dir(dir)
		err = filesystem.SyncDirIfSupported(filepath.Join(d.root.Name(), dir))
	}
	return err
}

// legacyReservation is the only reservation of v1.3.0 and earlier.
const legacyReservation = ".name"

// reservationOf returns the file, stored next to the chunks, that holds the name that is reserved for a key.
func reservationOf(key string) string {
	sum := sha256.Sum256([]byte(key))
	return fmt.Sprintf(".name-%x", sum[:8])
}

// reserve creates an empty file so that no other recording can take its name, and returns that name.
func (d *Disk) reserve(name, reservation string) (string, error) {
	if before, err := d.root.ReadFile(d.at(reservation)); err == nil {
		return string(before), nil
	}
	name = cleanName(name)
	if err := errors.Join(d.root.MkdirAll(path.Dir(name), 0o750), d.root.MkdirAll(d.at(""), 0o750)); err != nil {
		return "", err
	}
	for i := 1; i < maxDuplicates; i++ {
		at := numbered(name, i)
		f, err := d.root.OpenFile(at, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o640)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err == nil {
			err = errors.Join(f.Close(), d.root.WriteFile(d.at(reservation), []byte(at), 0o640))
		}
		return at, err
	}
	return "", fmt.Errorf("%s: %d files with this name already exist; choose another filepath", name, maxDuplicates)
}

// Local always returns true, because the chunks exist only on this node. It and the following methods mirror those
// of Copied.
func (*Disk) Local(time.Duration) bool { return true }

// Settle returns false, because no other node can read the chunks.
func (*Disk) Settle(context.Context) bool { return false }

// Forget does nothing, because the chunks have no copy.
func (*Disk) Forget(context.Context) error { return nil }

// Shared returns false.
func (*Disk) Shared() bool { return false }

// Unshared returns true.
func (*Disk) Unshared() bool { return true }

// Share does nothing.
func (*Disk) Share(context.Context) error { return nil }

// Versions returns none, because nodes do not replace each other's files on a disk.
func (*Disk) Versions(context.Context, string) ([]Version, error) { return nil, nil }

// StoredSize returns the size of a finished file, or 0 if it does not exist.
func (d *Disk) StoredSize(_ context.Context, filename string) (int64, error) {
	info, err := d.root.Stat(cleanName(filename))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Retire deletes chunks that finished files hold, and their directory if it has no others and no upload marker.
func (d *Disk) Retire(_ context.Context, chunks []string, _ []Version) error {
	for _, name := range chunks {
		if err := d.root.RemoveAll(d.at(name)); err != nil {
			return err
		}
	}
	left, err := d.entries()
	if err != nil || slices.ContainsFunc(left, func(e fs.DirEntry) bool { return isChunk(e.Name()) }) {
		return err
	}
	for _, e := range slices.DeleteFunc(left, func(e fs.DirEntry) bool { return isUploadMarker(e.Name()) }) {
		if err := d.root.RemoveAll(d.at(e.Name())); err != nil {
			return err
		}
	}
	_ = d.root.Remove(d.at("")) // fails if a marker is left, or a node that shares the directory has just added a chunk
	return nil
}

// Discard deletes all chunks, whether or not a file holds them.
func (d *Disk) Discard(ctx context.Context) error {
	chunks, err := d.List(ctx)
	if err != nil {
		return err
	}
	return d.Retire(ctx, chunks, nil)
}

// Close closes the directory handle.
func (d *Disk) Close() error { return d.root.Close() }
