package sessions

import (
	"cmp"
	"context"
	"slices"
	"time"

	"maille/node/quality/sessions/archive"
	"maille/relay/fault"
)

const (
	// checkpointInterval is how much history a crash can lose.
	checkpointInterval = 15 * time.Second
	// batchSize is the number of sessions in one transaction. That many of the largest fit in the smallest segment.
	batchSize = 128
)

// disk is the goroutine that owns the archive.
type disk struct {
	service *Service
	config  archive.Config
	jobs    chan func() // unbuffered
	health  *health

	archive *archive.Archive       // nil until the directory has been read
	applied map[archive.Hash]int64 // the erasures that this process has applied to the files
}

func newDisk(s *Service, c archive.Config) *disk {
	h := &health{node: s.deps.Config.Name, dir: c.Dir, log: s.deps.Log}
	c.Corrupt = func(err error) {
		s.metrics.drop(droppedFile, 1)
		h.corrupt(err)
	}
	return &disk{service: s, config: c, jobs: make(chan func()), health: h}
}

func (d *disk) run() {
	tick := time.NewTicker(checkpointInterval)
	defer tick.Stop()
	renew := time.NewTicker(holderInterval)
	defer renew.Stop()
	d.sync()
	for {
		select {
		case <-d.service.ctx.Done():
			d.sync()
			return
		case <-tick.C:
			d.sync()
		case <-renew.C:
			d.service.announce(holderInterval)
		case job := <-d.jobs:
			job()
		}
	}
}

// do brings the files up to date, and then runs fn on the disk's goroutine. If ctx ends first, fn may still be running
// when do returns the error.
func (d *disk) do(ctx context.Context, fn func(*archive.Archive) error) error {
	result := make(chan error, 1)
	job := func() {
		err := fault.ErrPanic
		defer func() { result <- err }()
		if d.sync(); d.archive == nil {
			err = d.health.err()
			return
		}
		defer d.health.busy()()
		err = fn(d.archive)
	}
	for jobs := d.jobs; ; jobs = nil {
		select {
		case jobs <- job:
		case err := <-result:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-d.service.ctx.Done():
			return d.service.ctx.Err()
		}
	}
}

// sync expires, erases and writes whatever is due. On an idle node it does not use the disk.
func (d *disk) sync() {
	defer d.health.busy()()
	var err error
	if d.archive == nil {
		d.archive, err = archive.Open(d.config)
	}
	if err == nil {
		recorders := d.service.allRecorders()
		err = cmp.Or(d.archive.Trim(time.Now()), d.write(archive.Sessions, recorders), d.write(archive.Attempts, recorders), d.erase())
		size := d.archive.Size()
		d.service.metrics.size.Set(float64(size))
		d.service.holdsHistory.Store(size > 0)
	}
	if d.service.ctx.Err() == nil {
		d.health.report(err)
	}
}

func (d *disk) write(series archive.Series, recorders []*Recorder) (err error) {
	erased := d.service.erased()
	for some := range slices.Chunk(recorders, batchSize) {
		var batch []archive.Checkpoint
		var outcomes []func(error)
		for _, r := range some {
			switch c, done := r.checkpoint(series, time.Now()); {
			case done == nil:
			case erased.Apply(c.Part, c.Samples):
				batch, outcomes = append(batch, c), append(outcomes, done)
			default:
				done(nil)
			}
		}
		if len(batch) > 0 {
			err = d.archive.Write(time.Now(), series, batch)
		}
		for _, done := range outcomes {
			done(err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
