// Package engine installs and runs the optional speech engine: NVIDIA's Parakeet model on ONNX Runtime, in a Python
// process (directory python). Nodes reach it like any OpenAI-compatible speech server (server.go).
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
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// InstallCommand is what an operator runs to get subtitles.
const InstallCommand = "maille speech install"

// Platform is that of this program, in the form that Download takes.
const Platform = runtime.GOOS + "/" + runtime.GOARCH

// systemDir is outside the node's own directories, so that the node cannot change code that root runs.
const systemDir = "/var/lib/maille-speech"

// The entries of an installation. current is replaced as a whole.
const (
	currentDir, nextDir, downloadDir = "current", "next", "download"
	pythonLink, libraryDir, modelDir = "python", "lib", "model"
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
// earlier installation stays until the new one has passed a test.
func Install(ctx context.Context, out io.Writer, from, dir string) error {
	python, version, err := findPython(ctx)
	if err != nil {
		return err
	}
	pins, err := pinsFor(Platform, version)
	if err != nil {
		return err
	}
	if from == "" {
		from = filepath.Join(dir, downloadDir)
		err = download(ctx, out, pins, from)
	} else {
		fmt.Fprintf(out, "Checking the files in %s:\n%s\n", from, Licences)
		for _, p := range pins {
			err = errors.Join(err, p.verify(from))
		}
	}
	if err != nil {
		return err
	}
	next, current := filepath.Join(dir, nextDir), filepath.Join(dir, currentDir)
	defer os.RemoveAll(next)
	fmt.Fprintf(out, "Converting the model with Python %s; the result takes %.0f MB in %s\n", version,
		installedSize/megabyte, dir)
	if err := errors.Join(os.RemoveAll(next), build(ctx, python, pins, from, next)); err != nil {
		return err
	}
	// The service's user must be able to read it, whatever the umask.
	err = errors.Join(os.Chmod(dir, 0o755), makeReadable(next), os.RemoveAll(current), os.Rename(next, current))
	if err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(dir, downloadDir))
}

// findPython returns an interpreter for which there are pinned wheels.
func findPython(ctx context.Context) (path, version string, err error) {
	const describe = `import os, sys; print("%d.%d" % sys.version_info[:2], os.path.realpath(sys.executable))`
	names := []string{"/usr/bin/python3", "python3", "python3.14", "python3.13", "python3.12", "python3.11"}
	for _, name := range names {
		text, err := exec.CommandContext(ctx, name, "-I", "-c", describe).Output()
		version, path, _ = strings.Cut(strings.TrimSpace(string(text)), " ")
		if _, unsupported := pinsFor("linux/amd64", version); err == nil && version != "" && unsupported == nil {
			return path, version, nil
		}
	}
	return "", "", errors.New("the speech engine needs Python 3.11 to 3.14; " +
		"install it (Debian: apt-get install python3; RHEL 9: dnf install python3.12), and run this command again")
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
