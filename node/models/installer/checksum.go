package installer

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

const checksumFile = "checksum"

// isCurrent reports whether installing again would change nothing, so that a container can install at every start.
func (i Installation) isCurrent() bool {
	current := i.path(currentDir)
	stored, err := os.ReadFile(filepath.Join(current, checksumFile))
	if err != nil {
		return false
	}
	sum, err := i.checksum(current)
	return err == nil && bytes.Equal(sum, stored)
}

func (i Installation) writeChecksum(dir string) error {
	sum, err := i.checksum(dir)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, checksumFile), sum, 0o644)
}

// checksum covers what an installation is made from, and what dir contains.
func (i Installation) checksum(dir string) ([]byte, error) {
	hash := sha256.New()
	fmt.Fprintln(hash, i.Recipe)
	for _, p := range i.Pins {
		fmt.Fprintln(hash, p.SHA256)
	}
	err := errors.Join(hashFiles(hash, i.Scripts), hashFiles(hash, os.DirFS(dir)))
	return fmt.Appendf(nil, "%x\n", hash.Sum(nil)), err
}

func hashFiles(hash io.Writer, files fs.FS) error {
	if files == nil {
		return nil
	}
	return fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || path == checksumFile {
			return err
		}
		if !entry.Type().IsRegular() {
			target, err := fs.ReadLink(files, path)
			fmt.Fprintln(hash, path, target)
			return err
		}
		file, err := files.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		size, err := io.Copy(hash, file)
		fmt.Fprintln(hash, path, size)
		return err
	})
}
