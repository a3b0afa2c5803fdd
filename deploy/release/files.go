package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// file is a file of an archive, a package or the output directory.
type file struct {
	path       string // relative and slash-separated
	data       []byte
	executable bool
}

func (f file) mode() fs.FileMode {
	if f.executable {
		return 0o755
	}
	return 0o644
}

// readFiles reads files whose paths are relative to dir.
func readFiles(dir string, paths ...string) (out []file, err error) {
	for _, p := range paths {
		data, err := os.ReadFile(filepath.Join(dir, p))
		if err != nil {
			return nil, err
		}
		out = append(out, file{path: p, data: data})
	}
	return out, nil
}

// under returns the files with dir prepended to their paths.
func under(dir string, files ...file) (out []file) {
	for _, f := range files {
		f.path = path.Join(dir, f.path)
		out = append(out, f)
	}
	return out
}

// writeTree writes files below dir, with modes that do not depend on the umask.
func writeTree(dir string, files []file) error {
	for _, f := range files {
		to := filepath.Join(dir, f.path)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(to, f.data, f.mode()); err != nil {
			return err
		}
		for p, mode := f.path, f.mode(); p != "."; p, mode = path.Dir(p), 0o755 {
			if err := os.Chmod(filepath.Join(dir, p), mode); err != nil {
				return err
			}
		}
	}
	return nil
}
