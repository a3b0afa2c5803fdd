package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"maille/relay/fault"
)

const (
	// lockTimeout is how long to wait for a file that another process has opened, such as bbolt's command-line tool.
	lockTimeout = time.Second
	// growSize is the step in which a file grows. bbolt's default of 16 MiB exceeds a small segment.
	growSize = 128 << 10
)

var errCorrupt = errors.New("the file is corrupt")

// segment is one file.
type segment struct {
	path      string
	number    int
	createdMS int64
	size      int64
	// writable is never set for a file of an earlier process, because writing trusts the file's list of free pages.
	writable  bool
	discarded bool // Trim has yet to delete the file
}

func (s *segment) age(now time.Time) time.Duration { return now.Sub(time.UnixMilli(s.createdMS)) }

func (s *segment) measure() {
	if info, err := os.Stat(s.path); err == nil {
		s.size = info.Size()
	}
}

// withFile calls fn with an open file. bbolt reacts to most corruption with a panic or a memory fault, which withFile
// returns as errCorrupt.
func (a *Archive) withFile(path string, options bbolt.Options, fn func(*bbolt.DB) error) (err error) {
	var file *os.File
	options.Timeout, options.NoStatistics = lockTimeout, true
	options.OpenFile = func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(name, flag, mode)
		return file, err
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	if a.cfg.Faults.Unit(fault.Service, nil, "file", path).Do(func() { err = withDB(path, options, fn) }) != nil {
		_ = file.Close() // DB.Close could wait for a lock that the panic left held
		return errCorrupt
	}
	return err
}

func withDB(path string, options bbolt.Options, fn func(*bbolt.DB) error) error {
	db, err := bbolt.Open(path, 0o600, &options)
	if isBadHeader(err) {
		return fmt.Errorf("%w: %w", errCorrupt, err)
	} else if err != nil {
		return err
	}
	db.AllocSize = growSize
	return errors.Join(fn(db), db.Close())
}

func isBadHeader(err error) bool {
	return errors.Is(err, berrors.ErrInvalid) || errors.Is(err, berrors.ErrChecksum) || errors.Is(err, berrors.ErrVersionMismatch) ||
		errors.Is(err, syscall.EBADF) || // bbolt tried to initialize an empty file that it had opened read-only
		err != nil && strings.Contains(err.Error(), "file size too small") // bbolt has no variable for this error
}

// discard gives up a corrupt segment. It is not kept for repair, because no identity could be erased from it.
func (a *Archive) discard(s *segment, cause error) {
	_ = os.Truncate(s.path, 0) // frees the space even if a panic has left the file mapped
	s.discarded, s.writable, s.size = true, false, 0
	a.cfg.Corrupt(fmt.Errorf("%s: %w", s.path, cause))
}

// view calls fn for each of the segments that is intact.
func (a *Archive) view(ctx context.Context, segments []*segment, fn func(*segment, *bbolt.Tx) error) error {
	if len(segments) > 0 {
		a.cfg.Probe(a.cfg.Dir)
	}
	for _, s := range segments {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		err := a.withFile(s.path, bbolt.Options{ReadOnly: true}, func(db *bbolt.DB) error {
			return db.View(func(tx *bbolt.Tx) error {
				if tx.ID() <= 1 { // the first write has failed, so there are no buckets
					return nil
				}
				return fn(s, tx)
			})
		})
		if errors.Is(err, errCorrupt) {
			a.discard(s, err)
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
