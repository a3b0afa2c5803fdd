package storage

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

func TestFreeSpaceIsKnownBeforeTheFirstRecording(t *testing.T) {
	if free := freeBytes(filepath.Join(t.TempDir(), "not", "created")); !(free > 0) {
		t.Errorf("%v bytes are free", free)
	}
}

func TestFinishingLeavesTheReserveFree(t *testing.T) {
	const spare = 3 << 20
	var disk bytes.Buffer
	w := &guardedWriter{file: &disk, free: func() float64 { return float64(reservedBytes + spare - disk.Len()) }}
	_, err := io.CopyN(w, rand.NewChaCha8([32]byte{}), 3*spare)
	if !errors.Is(err, ErrFull) || disk.Len() < spare-spaceCheckSize || disk.Len() > spare+spaceCheckSize {
		t.Errorf("wrote %d of %d spare bytes: %v", disk.Len(), spare, err)
	}
}

func TestFinishingAnEncodedFileNeedsNoSpace(t *testing.T) {
	dir := t.TempDir()
	d, err := OpenDisk(dir, "EG_1")
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	encoded, err := os.Create(filepath.Join(dir, "composed.mp4"))
	if err != nil {
		t.Fatal(err)
	}
	defer encoded.Close()
	size, _ := encoded.WriteString("media")
	placed, err := d.Finish(t.Context(), "a/b.mp4", encoded, int64(size))
	source, _ := encoded.Stat()
	stored, _ := os.Stat(placed.Location)
	if err != nil || !os.SameFile(source, stored) || stored.Mode().Perm() != 0o640 {
		t.Errorf("the file was copied, or is readable by all: %v, %v", stored, err)
	}
}
