package storage

import (
	"path/filepath"
	"testing"
)

func TestFreeSpaceIsKnownBeforeTheFirstRecording(t *testing.T) {
	if free := freeBytes(filepath.Join(t.TempDir(), "not", "created")); !(free > 0) {
		t.Errorf("%v bytes are free", free)
	}
}
