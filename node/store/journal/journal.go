// Package journal keeps a node's local key-value records in a bbolt file, so that they survive a restart. Writes return
// immediately and are flushed by a single goroutine, so a burst costs one fsync and a stalled disk does not block
// callers.
package journal

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"go.etcd.io/bbolt"

	"maille/mesh/filesystem"
	"maille/relay/fault"
)

var (
	metaBucket    = []byte("meta")
	recordsBucket = []byte("records")
	formatKey     = []byte("format")
)

const (
	// lockTimeout is how long Open waits for another process to release the file lock.
	lockTimeout = 3 * time.Second
	// retryInterval is the delay before a failed write is retried, for example when the disk is full.
	retryInterval = 5 * time.Second
	// scrubInterval is how long a deleted record, which may name a person, stays in the file's free pages. scrubShare
	// extends it for a large file, which is then rewritten for at most a hundredth of the time.
	scrubInterval = 30 * time.Second
	scrubShare    = 100
)

// Journal is an open journal file. It is safe for concurrent use.
type Journal struct {
	path    string
	format  string
	db      *bbolt.DB     // owned by run, until it ends
	wake    chan struct{} // capacity 1
	closing chan struct{}
	done    chan error // result of the last write
	// hasDeleted is true if the free pages may have a record. It is owned by run.
	hasDeleted bool

	mu      sync.Mutex        // guards the fields below
	changed map[string][]byte // a nil value deletes the record
	stored  bool              // the file records its format
}

// Open opens or creates a journal file and passes each record to visit, which must copy any data that it retains. A new
// file uses formats[0]. A file whose format is not in formats is rejected, so that an older release never misreads it.
func Open(path string, formats []string, visit func(key string, value []byte) error) (*Journal, error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: lockTimeout})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	j := &Journal{
		path: path, db: db, wake: make(chan struct{}, 1), closing: make(chan struct{}), done: make(chan error, 1),
		changed: make(map[string][]byte), format: formats[0],
	}
	err = db.View(func(tx *bbolt.Tx) error {
		if meta := tx.Bucket(metaBucket); meta != nil {
			j.format = string(meta.Get(formatKey))
			j.stored = true
		}
		if !slices.Contains(formats, j.format) {
			return fmt.Errorf("it has format %s, which needs a newer release of maille", j.format)
		}
		if records := tx.Bucket(recordsBucket); records != nil {
			return records.ForEach(func(key, value []byte) error { return visit(string(key), value) })
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, errors.Join(err, db.Close()))
	}
	if j.stored { // the previous process may have left deleted records
		j.hasDeleted = true
		j.wake <- struct{}{}
	}
	fault.Critical(nil, j.run)
	return j, nil
}

// Put stores a record. The caller must not modify value afterwards.
func (j *Journal) Put(key string, value []byte) {
	j.mu.Lock()
	j.changed[key] = value
	j.mu.Unlock()
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

// Delete removes a record.
func (j *Journal) Delete(key string) { j.Put(key, nil) }

// Format returns the format of the file.
func (j *Journal) Format() string { return j.format }

func (j *Journal) run() {
	var retry, scrub <-chan time.Time
	for pause := scrubInterval; ; {
		select {
		case <-j.closing:
			j.done <- j.write()
			return
		case <-j.wake:
			if retry != nil {
				continue
			}
		case <-retry:
		case <-scrub:
			scrub, pause = nil, max(scrubInterval, scrubShare*j.scrub())
		}
		retry = nil
		if j.write() != nil {
			retry = time.After(retryInterval)
		}
		if scrub == nil && j.hasDeleted {
			scrub = time.After(pause)
		}
	}
}

// scrub rewrites the file, and returns how long that took. After a failure, such as a full disk, it is due again.
func (j *Journal) scrub() time.Duration {
	start := time.Now()
	db, err := filesystem.RewriteBolt(j.db, j.path, &bbolt.Options{Timeout: lockTimeout})
	j.db, j.hasDeleted = db, err != nil
	return time.Since(start)
}

// write stores all changes in one transaction. If that fails, they stay queued.
func (j *Journal) write() error {
	j.mu.Lock()
	changed, stored := j.changed, j.stored
	j.changed = make(map[string][]byte)
	j.mu.Unlock()
	if len(changed) == 0 && stored {
		return nil
	}
	err := j.db.Update(func(tx *bbolt.Tx) error { return store(tx, j.format, changed) })
	j.mu.Lock()
	defer j.mu.Unlock()
	if err != nil {
		maps.Copy(changed, j.changed)
		j.changed = changed
		return err
	}
	j.stored = true
	for _, value := range changed {
		j.hasDeleted = j.hasDeleted || value == nil
	}
	return nil
}

func store(tx *bbolt.Tx, format string, changed map[string][]byte) error {
	meta, err := tx.CreateBucketIfNotExists(metaBucket)
	if err != nil {
		return err
	}
	records, err := tx.CreateBucketIfNotExists(recordsBucket)
	if err != nil {
		return err
	}
	// bbolt splits pages only at commit, so inserting many keys in random order takes quadratic time.
	for _, key := range slices.Sorted(maps.Keys(changed)) {
		if value := changed[key]; value != nil {
			err = records.Put([]byte(key), value)
		} else {
			err = records.Delete([]byte(key))
		}
		if err != nil {
			return err
		}
	}
	return meta.Put(formatKey, []byte(format))
}

// Close writes all queued changes and closes the file.
func (j *Journal) Close() error {
	close(j.closing)
	err := <-j.done
	return errors.Join(err, j.db.Close())
}
