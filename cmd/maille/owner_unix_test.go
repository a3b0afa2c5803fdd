//go:build unix

package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestRestoreAsRootKeepsTheOwner(t *testing.T) {
	const user = 4321
	dir, conf, saved := savedState(t)
	data := filepath.Join(dir, "data")
	if err := errors.Join(os.Mkdir(data, 0o750), os.Chown(data, user, user), os.Symlink(saved, filepath.Join(data, "link"))); err != nil {
		t.Skip("needs root:", err)
	}
	if out, err := run("cluster", "snapshot", "restore", "--yes", "-c", conf, saved); err != nil {
		t.Fatal(out, err)
	}
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		outside := path == dir || path == conf || path == saved
		if err == nil && outside == (info.Sys().(*syscall.Stat_t).Uid == user) {
			t.Errorf("%s has the wrong owner", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
