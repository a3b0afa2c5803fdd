package diskcrypt

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Detect returns "fscrypt" or "dm-crypt", or "" if it finds neither. A directory that does not exist yet is judged by
// the one in which it would be created.
func Detect(dir string) (string, error) {
	if runtime.GOOS != "linux" {
		return "", nil
	}
	dir, err := nearestExisting(dir)
	if err != nil {
		return "", err
	}
	if hasFscrypt(dir) {
		return "fscrypt", nil
	}
	encrypted, err := onDMCrypt(os.DirFS("/"), dir)
	if !encrypted {
		return "", err
	}
	return "dm-crypt", nil
}

// nearestExisting returns the absolute path, without symbolic links, of dir or of its nearest ancestor that exists.
func nearestExisting(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	for {
		resolved, err := filepath.EvalSymlinks(dir)
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return resolved, err
		}
		dir = filepath.Dir(dir)
	}
}
