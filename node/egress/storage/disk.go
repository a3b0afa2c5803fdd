package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"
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

// Unfinished lists the recordings under dir that have chunks.
func Unfinished(dir string) (ids []string) {
	list, _ := os.ReadDir(filepath.Join(dir, unfinishedDir)) // does not exist before the first recording
	for _, e := range list {
		ids = append(ids, e.Name())
	}
	return ids
}

// Purge deletes the chunks of the recordings under dir that have had no new chunk since the given time, unless keep
// returns true for them. It returns the IDs of the purged recordings.
func Purge(dir string, since time.Time, keep func(id string) bool) (purged []string, err error) {
	list, _ := os.ReadDir(filepath.Join(dir, unfinishedDir))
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

// List implements Store.
func (d *Disk) List(context.Context) (names []string, err error) {
	list, err := fs.ReadDir(d.root.FS(), d.at(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range list {
		if !strings.HasPrefix(e.Name(), ".") && !strings.HasSuffix(e.Name(), ".next") {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Get implements Store.
func (d *Disk) Get(_ context.Context, name string) (io.ReadCloser, error) {
	return d.root.Open(d.at(name))
}

// Name implements Store.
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

// Finish implements Store. If a file with that name exists, a number is appended to the new name. The write is atomic.
// If the node fails before it deletes the chunks and later calls Finish again, no second file is created.
func (d *Disk) Finish(_ context.Context, name string, r io.ReaderAt, size int64) (filename, location string, err error) {
	if name, err = d.reserve(name); err != nil {
		return "", "", err
	}
	next := d.at(".whole")
	_ = d.root.Remove(next) // exists after a crash
	if !d.link(r, size, next) {
		err = d.create(next, io.NewSectionReader(r, 0, size))
	}
	if err == nil {
		err = d.root.Rename(next, name)
	}
	if err != nil {
		return "", "", errors.Join(err, d.root.Remove(next), d.root.Remove(name), d.root.Remove(d.at(reservedNameFile)))
	}
	return name, filepath.Join(d.root.Name(), name), nil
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

// reservedNameFile is the file, stored next to the chunks, that holds the name reserved for the final file.
const reservedNameFile = ".name"

// reserve creates an empty file so that no other recording can take its name, and returns that name.
func (d *Disk) reserve(name string) (string, error) {
	if before, err := d.root.ReadFile(d.at(reservedNameFile)); err == nil {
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
			err = errors.Join(f.Close(), d.root.WriteFile(d.at(reservedNameFile), []byte(at), 0o640))
		}
		return at, err
	}
	return "", fmt.Errorf("%s: %d files with this name already exist; choose another filepath", name, maxDuplicates)
}

// Local always returns true, because the chunks exist only on this node. Local, Settle and Forget mirror the methods of
// Copied.
func (*Disk) Local(time.Duration) bool { return true }

// Settle returns false, because no other node can read the chunks.
func (*Disk) Settle(context.Context) bool { return false }

// Forget deletes the chunks.
func (d *Disk) Forget(ctx context.Context) error { return d.Discard(ctx) }

// Discard implements Store.
func (d *Disk) Discard(context.Context) error { return d.root.RemoveAll(d.at("")) }

// Close closes the directory handle.
func (d *Disk) Close() error { return d.root.Close() }
