// Package engine installs and runs the optional speech engine: speech and speaker models on ONNX Runtime, in a Python
// process (directory python). The process only runs the models; the Go code decides what their output means.
//
// An installation is a directory that works with any later release. Its only outside dependency is the machine's
// Python.
package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// InstallCommand is what an operator runs to get subtitles.
const InstallCommand = "maille speech install"

// Platform is that of this program, in the form that Download takes.
const Platform = runtime.GOOS + "/" + runtime.GOARCH

// systemDir is outside the node's own directories, so that the node cannot change code that root runs.
const systemDir = "/var/lib/maille-speech"

// The entries of an installation. current is replaced as a whole.
const (
	currentDir, nextDir, previousDir, downloadDir  = "current", "next", "previous", "download"
	pythonLink, libraryDir, modelDir, checksumFile = "python", "lib", "model", "checksum"
)

// DefaultDir returns where this user installs the engine.
func DefaultDir() string {
	if cache, err := os.UserCacheDir(); err == nil && os.Geteuid() != 0 {
		return filepath.Join(cache, "maille", "speech")
	}
	return systemDir
}

// Find returns the directory of the installed engine, or "". setting is transcribe.engine_dir.
func Find(setting string) string {
	dirs := []string{setting}
	if setting == "" {
		dirs = []string{DefaultDir(), systemDir}
	}
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(dir, currentDir)); err == nil {
			return dir
		}
	}
	return ""
}

// Install sets up the engine in dir. It downloads the files, unless from is a directory that Download has filled. An
// earlier installation stays until the new one has passed a test, and is not replaced if it is identical.
func Install(ctx context.Context, out io.Writer, from, dir string) error {
	if _, err := pinsFor(Platform, ""); err != nil {
		return err
	}
	if err := checkCPU(cpuFeatures()); err != nil {
		return err
	}
	service := findService(ctx)
	python, err := choosePython(findPythons(ctx), service.checkPython(ctx))
	if err != nil {
		return err
	}
	warnings, err := service.judge(python.unreachable, service.checkDir(ctx, dir))
	if err != nil {
		return err
	}
	for _, warning := range append(warnings, memoryWarnings(memoryLimit())...) {
		fmt.Fprintf(out, "Warning: %s.\n", warning)
	}
	pins, err := pinsFor(Platform, python.version)
	if err != nil {
		return err
	}
	i := installation{out: out, from: from, dir: dir, python: python, pins: pins, free: freeSpace, build: build}
	return i.run(ctx)
}

// installation is a run of Install on a machine that has passed the checks.
type installation struct {
	out       io.Writer
	from, dir string
	python    interpreter
	pins      []pin
	// These functions are replaced in tests.
	free  func(dir string) (uint64, bool)
	build func(ctx context.Context, python string, pins []pin, from, to string) error
}

func (i installation) path(name string) string { return filepath.Join(i.dir, name) }

func (i installation) run(ctx context.Context) error {
	if err := i.tidy(); err != nil {
		return i.explain(ctx, err)
	}
	if i.isCurrent() {
		fmt.Fprintf(i.out, "The installation in %s is up to date and intact.\n", i.dir)
		if err := errors.Join(createDir(i.dir), makeReadable(i.path(currentDir))); err != nil {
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
func (i installation) tidy() error {
	if !exists(i.path(currentDir)) && exists(i.path(previousDir)) {
		if err := os.Rename(i.path(previousDir), i.path(currentDir)); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(i.path(previousDir)), os.RemoveAll(i.path(nextDir)))
}

func (i installation) install(ctx context.Context, stale []string) error {
	if err := createDir(i.dir); err != nil {
		return err
	}
	from, err := i.obtain(ctx, stale)
	if err != nil {
		return err
	}
	fmt.Fprintf(i.out, "Converting the model with Python %s; the result takes %.0f MB in %s\n", i.python.version,
		installedSize/megabyte, i.dir)
	next := i.path(nextDir)
	if err := i.build(ctx, i.python.path, i.pins, from, next); err != nil {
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

// obtain returns a directory with the verified files. It tests the libraries before it spends time on the models.
func (i installation) obtain(ctx context.Context, stale []string) (from string, err error) {
	if i.from != "" {
		fmt.Fprintf(i.out, "Checking the files in %s:\n%s\n", i.from, Licences)
		for _, p := range i.pins {
			if err := p.verify(i.from); err != nil {
				return "", err
			}
		}
		if err := removeStale(i.out, stale); err != nil {
			return "", err
		}
		return i.from, i.testLibraries(ctx, i.from)
	}
	if err := removeStale(i.out, stale); err != nil {
		return "", err
	}
	from = i.path(downloadDir)
	fmt.Fprintf(i.out, "Testing the engine's libraries with Python %s\n", i.python.version)
	if err := download(ctx, io.Discard, wheels(i.pins), from); err != nil {
		return "", err
	}
	if err := i.testLibraries(ctx, from); err != nil {
		return "", err
	}
	return from, download(ctx, i.out, i.pins, from)
}

// activate makes next the current installation, or else keeps the current one.
func (i installation) activate() error {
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
		case entry.IsDir():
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
