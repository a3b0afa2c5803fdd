//go:build unix

package filesystem

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestWriteAndUpdate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	for _, step := range []struct {
		content    string
		write      func(string, []byte, fs.FileMode) error
		mode, want fs.FileMode
	}{
		{"a new file", UpdateFile, 0o640, 0o640},
		{"updated", UpdateFile, 0o600, 0o640},
		{"private", WriteFile, 0o600, 0o600},
	} {
		if err := step.write(path, []byte(step.content), step.mode); err != nil {
			t.Fatal(err)
		}
		got, _ := os.ReadFile(path)
		if info, _ := os.Stat(path); string(got) != step.content || info.Mode() != step.want {
			t.Errorf("%q with mode %v, want %q with mode %v", got, info.Mode(), step.content, step.want)
		}
	}
}

func TestFailedWriteLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "directory")
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	if WriteFile(path, []byte("secret"), 0o600) == nil {
		t.Error("a file replaced a directory")
	}
	if entries, _ := os.ReadDir(dir); len(entries) != 1 {
		t.Errorf("the directory contains %v", entries)
	}
}
