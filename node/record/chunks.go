package record

import (
	"context"
	"time"

	"maille/node/record/store"
)

// jobStore is a store.Copied, or a store.Disk.
type jobStore interface {
	store.Store
	Local(longer time.Duration) bool
	Settle(ctx context.Context) bool
	Forget(ctx context.Context) error
	Close() error
}

const (
	// listWithin is how long the storage may take to tell what other nodes have recorded. Later it is asked again.
	listWithin = 2 * time.Second
	// copyWithin is how old a piece may be that other nodes cannot read, while the recording goes on: the newest is
	// always on its way.
	copyWithin = 5 * time.Second
	// cleanWithin is how long pieces may take to be deleted before that is left to purge, or to be copied if they stay.
	cleanWithin = time.Minute
)

// clean deletes the pieces, unless they are to be kept because there is no file. What cannot be deleted, or may be
// later, is left to purge.
func (j *job) clean(ctx context.Context, keep bool) {
	ctx, cancel := context.WithTimeout(ctx, cleanWithin)
	defer cancel()
	if keep {
		j.service.leave(j.record, j.info)
		j.store.Settle(ctx) // the last piece may not be in the bucket yet
		return
	}
	err := j.store.Discard(ctx)
	if err != nil {
		j.log.Warn("pieces of a recording not deleted yet", "err", err)
	}
	if err != nil || missing(j.info) {
		j.service.leave(j.record, j.info)
	}
}

// only notes whether no other node can make the file.
func (j *job) only(here bool) {
	for len(j.record.OnlyOn) <= j.file {
		j.record.OnlyOn = append(j.record.OnlyOn, "")
	}
	if j.record.OnlyOn[j.file] = ""; here {
		j.record.OnlyOn[j.file] = j.service.cfg.Node.Self()
	}
}

// await gets the reason why the storage has to be waited for, nil if that is over.
func (j *job) await(err error) {
	if err == nil {
		j.waits.Store(nil)
		return
	}
	if j.waits.Swap(&err) == nil {
		j.log.Warn("recording waits for its storage", "err", err)
	}
}
