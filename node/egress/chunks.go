package egress

import (
	"context"
	"time"

	"maille/node/egress/storage"
)

// jobStore is the chunk storage of a job, such as a storage.Copied or a storage.Disk.
type jobStore interface {
	storage.Store
	Local(grace time.Duration) bool
	Settle(ctx context.Context) bool
	Forget(ctx context.Context) error
	Close() error
}

const (
	// listTimeout limits how long the storage may take to list the chunks that other nodes recorded. After a timeout,
	// the listing is retried later.
	listTimeout = 2 * time.Second
	// uploadGracePeriod is how long a chunk of an active recording may take to upload before it counts as local-only.
	// Some grace is needed because the newest chunk is always still being uploaded.
	uploadGracePeriod = 5 * time.Second
	// cleanupTimeout limits the time spent deleting chunks, or uploading them if they are kept. Chunks that are not
	// deleted in time are left to the purger.
	cleanupTimeout = time.Minute
)

// keepChunks leaves the chunks of a recording that produced no file to the purger.
func (j *job) keepChunks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	j.service.saveLeftover(j.record, j.info)
	j.store.Settle(ctx) // the last chunk may not be in the bucket yet
}

// deleteChunks leaves any chunks that it cannot delete to the purger.
func (j *job) deleteChunks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	err := j.store.Discard(ctx)
	if err != nil {
		j.log.Warn("failed to delete recording chunks; will retry later", "err", err)
	}
	if err != nil || missingFile(j.info) {
		j.service.saveLeftover(j.record, j.info)
	}
}

// setLocalOnly records whether this node is the only one that can build the file.
func (j *job) setLocalOnly(localOnly bool) {
	for len(j.record.OnlyOn) <= j.file {
		j.record.OnlyOn = append(j.record.OnlyOn, "")
	}
	if j.record.OnlyOn[j.file] = ""; localOnly {
		j.record.OnlyOn[j.file] = j.service.cluster.Self()
	}
}

// setStorageErr records why the job is waiting for storage. A nil error means that the wait is over.
func (j *job) setStorageErr(err error) {
	if err == nil {
		j.storageErr.Store(nil)
		return
	}
	if j.storageErr.Swap(&err) == nil {
		j.log.Warn("recording is waiting for storage", "err", err)
	}
}
