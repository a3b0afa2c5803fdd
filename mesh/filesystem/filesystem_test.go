package filesystem

import (
	"path/filepath"
	"runtime"
	"testing"
)

func TestFree(t *testing.T) {
	if free, known := Free(t.TempDir()); !known || free == 0 {
		t.Errorf("a writable directory has %d bytes free, known: %v", free, known)
	}
	if _, known := Free(filepath.Join(t.TempDir(), "missing")); known {
		t.Error("a missing directory has a size")
	}
	if _, known := Free("/proc"); known && runtime.GOOS == "linux" {
		t.Error("a file system without a size counts as full")
	}
}

func TestSyncDir(t *testing.T) {
	if err := SyncDir(t.TempDir()); err != nil {
		t.Error(err)
	}
	if SyncDir(filepath.Join(t.TempDir(), "missing")) == nil {
		t.Error("a missing directory was flushed")
	}
}
