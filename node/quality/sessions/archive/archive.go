// Package archive stores the parts of sessions on one node's disk.
//
// A bbolt file never shrinks, and keeps deleted data in its free pages. The archive therefore consists of segments: small
// bbolt files, of which only the newest is written. Expiry deletes whole segments, an erasure rewrites those that name the
// identity, and a corrupt file costs one segment. A long session has a checkpoint in each segment that holds some of its
// samples, and the newest checkpoint counts.
package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"maille/relay/fault"
)

// Series is a sequence of segments with its own share of the disk space. A part must always be written to the same one.
type Series int

const (
	Sessions Series = iota
	// Attempts holds the joins that never connected. They cost a client little, so they must not evict Sessions.
	Attempts
	numSeries
)

// fileNames are the names of segments, with their number and their creation time in Unix milliseconds. v1 is the format.
var fileNames = [numSeries]string{"sessions-%d-%d.v1.db", "attempts-%d-%d.v1.db"}

const (
	// maxSegmentSize limits the work of rewriting a segment, and the loss if it is corrupt.
	maxSegmentSize = 32 << 20
	// A segment takes at most these fractions of the space and of the retention, which is how much expires at a time.
	segmentsPerSize      = 16
	segmentsPerRetention = 56
	// attemptsShare is the fraction of the space that Attempts gets.
	attemptsShare = 0.125
)

// Config configures an Archive. With a MaxSize of 0, Trim deletes everything.
type Config struct {
	Dir       string
	Retention time.Duration
	MaxSize   int64 // of all files, in bytes
	// Probe is called before the files are used. See the function Probe.
	Probe func(dir string) (free uint64)
	// Corrupt is called when a corrupt segment is discarded.
	Corrupt func(error)
	Faults  *fault.Monitor
}

// Archive is not safe for concurrent use. It keeps no file open between calls, and any call can block on the disk.
type Archive struct {
	cfg    Config
	series [numSeries][]*segment // oldest first
}

// Open lists the segments in a directory, which need not exist.
func Open(cfg Config) (*Archive, error) {
	files, err := os.ReadDir(cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	a := &Archive{cfg: cfg}
	for series, format := range fileNames {
		for _, f := range files {
			s := &segment{path: filepath.Join(cfg.Dir, f.Name())}
			if _, err := fmt.Sscanf(f.Name(), format, &s.number, &s.createdMS); err == nil && f.Name() == fmt.Sprintf(format, s.number, s.createdMS) {
				s.measure()
				a.series[series] = append(a.series[series], s)
			}
		}
		slices.SortFunc(a.series[series], func(a, b *segment) int { return cmp.Compare(a.number, b.number) })
	}
	_ = os.Remove(filepath.Join(cfg.Dir, rewriteName)) // exists only after a crash
	return a, nil
}

// Size returns the size of all segments in bytes.
func (a *Archive) Size() (size int64) {
	for _, s := range a.since(0) {
		size += s.size
	}
	return size
}

func (a *Archive) segmentSize() int64 { return min(a.cfg.MaxSize/segmentsPerSize, maxSegmentSize) }

// space returns how many bytes a series may take. One segment's worth is set aside for rewriting.
func (a *Archive) space(series Series) int64 {
	attempts := int64(float64(a.cfg.MaxSize) * attemptsShare)
	if series == Attempts {
		return attempts
	}
	return a.cfg.MaxSize - attempts - a.segmentSize()
}

// Trim deletes the segments that are too old or do not fit. If there are none, it does not use the disk.
func (a *Archive) Trim(now time.Time) (err error) {
	for series := range numSeries {
		space := a.space(series)
		for i, s := range slices.Backward(a.series[series]) {
			if s.writable {
				space -= a.segmentSize()
			} else {
				space -= s.size
			}
			if space >= 0 && !s.discarded && s.age(now) < a.cfg.Retention {
				continue
			}
			s.discarded, s.writable = true, false
			if failed := os.Remove(s.path); failed != nil && !errors.Is(failed, fs.ErrNotExist) {
				err = failed
				continue
			}
			a.series[series] = slices.Delete(a.series[series], i, i+1)
		}
	}
	return err
}

// since returns the segments that may have been written at or after a time, the oldest of each series first.
func (a *Archive) since(ms int64) (out []*segment) {
	for _, list := range a.series {
		for i, s := range list {
			if !s.discarded && (i == len(list)-1 || list[i+1].createdMS >= ms) {
				out = append(out, s)
			}
		}
	}
	return out
}
