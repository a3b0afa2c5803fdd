package storage

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"maille/mesh/filesystem"
)

// minFreeBytes is the disk space that recordings leave free, because the node stores its own state on the same disk.
const minFreeBytes = 512 << 20

// reservedBytes is the part of minFreeBytes that is not available even to finish a file.
const reservedBytes = 128 << 20

// ErrFull is returned when the disk is nearly full.
var ErrFull = errors.New("less than 512 MiB of disk space is free for recordings: delete old recordings or set record.dir to another disk")

// freeBytes returns the free space of the disk on which dir is or would be created, or NaN if that is unknown.
func freeBytes(dir string) float64 {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir {
		return freeBytes(filepath.Dir(dir))
	}
	if free, ok := filesystem.Free(dir); ok {
		return float64(free)
	}
	return math.NaN()
}

// CheckSpace returns ErrFull if no more media may be stored under dir.
func CheckSpace(dir string) error { return checkFree(freeBytes(dir), minFreeBytes) }

func checkFree(free float64, needed int64) error {
	if free < float64(needed) {
		return ErrFull
	}
	return nil
}

// spaceCheckSize is how many bytes a guardedWriter writes between two checks.
const spaceCheckSize = 1 << 20

// Guard returns a writer that fails with ErrFull before a file under dir takes the space that the node needs for itself.
func Guard(file io.Writer, dir string) io.Writer {
	return &guardedWriter{file: file, free: func() float64 { return freeBytes(dir) }}
}

type guardedWriter struct {
	file      io.Writer
	free      func() float64
	allowance int // bytes until the next check
}

func (w *guardedWriter) Write(p []byte) (int, error) {
	if w.allowance -= len(p); w.allowance < 0 {
		if err := checkFree(w.free(), reservedBytes+int64(len(p))); err != nil {
			return 0, err
		}
		w.allowance = spaceCheckSize
	}
	return w.file.Write(p)
}

// NewMetrics returns a collector of the free space under dir.
func NewMetrics(dir string) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "maille_record_disk_free_bytes",
		Help: "Free space on the disk that holds record.dir.",
	}, func() float64 { return freeBytes(dir) })
}
