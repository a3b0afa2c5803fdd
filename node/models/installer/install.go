package installer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// The entries of an installation.
const currentDir, nextDir, previousDir, downloadDir = "current", "next", "previous", "download"

// BinDir is the only directory of an installation whose files are executable.
const BinDir = "bin"

// Installation is a run of a product's install command, on a machine that has passed the checks.
type Installation struct {
	Product
	Out io.Writer
	// From is a directory that Product.Download has filled, or "" to download the files. Dir is the destination.
	From, Dir string
	Pins      []Pin
	// Recipe and Scripts, which may be nil, hold all that decides the result of Build apart from Pins.
	Recipe  string
	Scripts fs.FS

	// Probe tests the Runtime, which is a part of Pins, before the large files are downloaded. It may write to the
	// directory to. ProbeNotice announces it.
	Runtime     []Pin
	Probe       func(ctx context.Context, from, to string) error
	ProbeNotice string
	// Build creates the directory to from the verified files, and tests the result.
	Build func(ctx context.Context, from, to string) error

	free func(dir string) (uint64, bool) // replaced in tests
}

func (i Installation) path(name string) string { return filepath.Join(i.Dir, name) }

// Run keeps an earlier installation until the new one is built, and does not replace it if it is identical.
func (i Installation) Run(ctx context.Context) error {
	if i.free == nil {
		i.free = freeSpace
	}
	if err := i.tidy(); err != nil {
		return i.explain(ctx, err)
	}
	if i.isCurrent() {
		fmt.Fprintf(i.Out, "The installation in %s is up to date and intact.\n", i.Dir)
		if err := errors.Join(createDir(i.Dir), makeReadable(i.path(currentDir))); err != nil {
			return i.explain(ctx, err)
		}
	} else {
		stale, err := i.checkSpace()
		if err != nil {
			return err
		}
		defer os.RemoveAll(i.path(nextDir)) // after explain, which looks for a full disk
		if err := i.install(ctx, stale); err != nil {
			return i.explain(ctx, err)
		}
	}
	return errors.Join(os.RemoveAll(i.path(previousDir)), os.RemoveAll(i.path(downloadDir)))
}

// tidy undoes what a killed installation has left behind, except its download.
func (i Installation) tidy() error {
	if !exists(i.path(currentDir)) && exists(i.path(previousDir)) {
		if err := os.Rename(i.path(previousDir), i.path(currentDir)); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(i.path(previousDir)), os.RemoveAll(i.path(nextDir)))
}

func (i Installation) install(ctx context.Context, stale []string) error {
	if err := createDir(i.Dir); err != nil {
		return err
	}
	from, err := i.obtain(ctx, stale)
	if err != nil {
		return err
	}
	next := i.path(nextDir)
	if err := i.Build(ctx, from, next); err != nil {
		return buildError{err}
	}
	if err := i.writeChecksum(next); err != nil {
		return err
	}
	// The service's user must be able to read it, whatever the umask.
	if err := makeReadable(next); err != nil {
		return err
	}
	return i.activate()
}

// obtain returns a directory with the verified files. It tests the runtime before it spends time on the models.
func (i Installation) obtain(ctx context.Context, stale []string) (from string, err error) {
	if i.From != "" {
		fmt.Fprintf(i.Out, "Checking the files in %s:\n%s\n", i.From, i.Licences)
		for _, p := range i.Pins {
			if err := i.verify(p, i.From); err != nil {
				return "", err
			}
		}
		if err := removeStale(i.Out, stale); err != nil {
			return "", err
		}
		return i.From, i.probe(ctx, i.From)
	}
	if err := removeStale(i.Out, stale); err != nil {
		return "", err
	}
	from = i.path(downloadDir)
	fmt.Fprintln(i.Out, i.ProbeNotice)
	if err := i.fetch(ctx, io.Discard, i.Runtime, from); err != nil {
		return "", err
	}
	if err := i.probe(ctx, from); err != nil {
		return "", err
	}
	return from, i.fetch(ctx, i.Out, i.Pins, from)
}

func (i Installation) probe(ctx context.Context, from string) error {
	next := i.path(nextDir)
	if err := i.Probe(ctx, from, next); err != nil {
		return err
	}
	return os.RemoveAll(next)
}

// activate makes next the current installation, or else keeps the current one.
func (i Installation) activate() error {
	err := os.Rename(i.path(currentDir), i.path(previousDir))
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = os.Rename(i.path(nextDir), i.path(currentDir))
	}
	if err != nil {
		return errors.Join(err, i.tidy())
	}
	return nil
}

// createDir lets other users enter dir, and the parents that root creates for it.
func createDir(dir string) error {
	existing := nearestExisting(dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for at := absolute(dir); at != existing && os.Geteuid() == 0; at = filepath.Dir(at) {
		if err := os.Chmod(at, 0o755); err != nil {
			return err
		}
	}
	// The root of a container's volume can be writable without belonging to this user.
	if err := os.Chmod(dir, 0o755); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

func makeReadable(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || entry.Type() == fs.ModeSymlink:
			return err
		case entry.IsDir(), filepath.Dir(path) == filepath.Join(dir, BinDir):
			return os.Chmod(path, 0o755)
		}
		return os.Chmod(path, 0o644)
	})
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// nearestExisting returns the absolute form of path, or of its closest ancestor that exists.
func nearestExisting(path string) string {
	path = absolute(path)
	for !exists(path) && path != filepath.Dir(path) {
		path = filepath.Dir(path)
	}
	return path
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return filepath.Clean(path) // the working directory was deleted
}
