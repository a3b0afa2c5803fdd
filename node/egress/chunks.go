package egress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/storage"
)

// jobStore is the chunk storage of a job, such as a storage.Copied or copies.
type jobStore interface {
	storage.Store
	Local(grace time.Duration) bool
	Settle(ctx context.Context) bool
	Forget(ctx context.Context) error
	Discard(ctx context.Context) error
	Close() error
}

// fileStore is the jobStore of a job that has a file output. storage.Copied documents its methods.
type fileStore interface {
	jobStore
	Name(name string) string
	Offer(ctx context.Context, name string, r io.ReaderAt, v storage.Version, mayCreate bool) (storage.Placed, error)
	Finish(ctx context.Context, name string, r io.ReaderAt, size int64) (storage.Placed, error)
	StoredSize(ctx context.Context, filename string) (int64, error)
	Shared() bool
	Unshared() bool
	Share(ctx context.Context) error
	Versions(ctx context.Context, node string) ([]storage.Version, error)
	Retire(ctx context.Context, chunks []string, known []storage.Version) error
}

const (
	// listTimeout limits how long the storage may take to list the chunks that other nodes recorded. After a timeout,
	// the listing is retried later.
	listTimeout = 2 * time.Second
	// uploadGracePeriod is how long a chunk of an active recording may take to upload before it counts as local-only.
	// Some grace is needed because the newest chunk is always still being uploaded.
	uploadGracePeriod = 5 * time.Second
	// cleanupTimeout limits the time spent deleting chunks, or uploading them if they are kept. Chunks that are not
	// deleted in time are left to the salvager.
	cleanupTimeout = time.Minute
)

// keepChunks leaves the chunks of a recording that produced no file to the salvager.
func (j *job) keepChunks(ctx context.Context) {
	j.registry.saveLeftover(j.record, j.info)
	j.settle(ctx, cleanupTimeout) // the last chunk may not be in the bucket yet
}

// deleteChunks deletes the chunks that the stored files hold, and leaves any others to the salvager.
func (j *job) deleteChunks(ctx context.Context, f *finisher) {
	if !j.plan.File {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	if j.revoked() && j.discard(ctx) == nil {
		return
	}
	// A node that has lost the recording needs the credentials when it returns, and may have media on its disk.
	lost := j.record.Crashes+j.record.FailedBuilds > 0 || int(j.record.Term) != j.term || missingFile(j.info) || len(f.laggards()) > 0
	if lost {
		j.registry.saveLeftover(j.record, j.info)
		j.settle(ctx, settleTimeout) // that node needs all chunks to extend the file
	}
	f.rec.Term = j.record.Term
	done, err := f.retire(ctx, false)
	if err != nil && !errors.Is(err, errUndeleted) {
		j.log.Warn("failed to delete recording chunks; will retry later", "err", err)
	}
	if !done && !lost {
		j.registry.saveLeftover(j.record, j.info)
	}
}

// discard deletes all chunks of the job's file.
func (j *job) discard(ctx context.Context) error {
	return j.env.noteDeletion(chunkSetName(j.info.EgressId, j.file), j.store.Discard(ctx))
}

// setLocalOnly records whether this node has chunks that no other node can read. If their copies are only behind,
// another node still continues the same file, because a backend may know only the name that it asked for.
func (j *job) setLocalOnly(localOnly bool) {
	self := j.env.cluster.Self()
	for len(j.record.OnlyOn) <= j.file {
		j.record.OnlyOn = append(j.record.OnlyOn, "")
	}
	j.record.OnlyOn[j.file] = ""
	j.record.Lagging = slices.DeleteFunc(j.record.Lagging, func(node string) bool { return node == self })
	switch {
	case !localOnly:
	case j.copies != nil && (j.wasShared || j.copies.copied()),
		j.output != nil && (j.output.Shared() || j.wasShared && !j.output.Unshared()):
		j.record.Lagging = append(j.record.Lagging, self)
	default:
		j.record.OnlyOn[j.file] = self
	}
}

// settle waits for the chunks to be uploaded, and reports whether other nodes can read them all.
func (j *job) settle(ctx context.Context, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return j.store.Settle(ctx)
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

// chunkSetName returns the name under which the chunks of one of a recording's files are stored. A recording has a
// second file if another node took over and could not read the existing chunks.
func chunkSetName(id string, file int) string {
	if file == 0 {
		return id
	}
	return fmt.Sprintf("%s.%d", id, file)
}

// bucketCheckTimeout is how long to wait for a bucket to respond. After that, the recording starts without knowing
// whether the bucket is usable.
const bucketCheckTimeout = 3 * time.Second

// openStore opens the job's store. recording is true if more chunks will be written.
func (j *job) openStore(ctx context.Context, recording bool) error {
	if !j.plan.File {
		j.store = new(storage.Memory)
		return nil
	}
	name := chunkSetName(j.info.EgressId, j.file)
	disk, err := storage.OpenDisk(j.workspace.dir, name)
	if err != nil {
		return dirError(err)
	}
	if recording && (j.resumes || j.plan.S3 == nil) {
		disk.Announce()
	}
	if j.plan.S3 == nil {
		j.copies = &copies{Disk: disk, job: j, space: j.workspace.chunks, owner: name}
		j.copies.regions, _ = j.topology.regionsOf(j.record, j.info)
		j.store, j.output = j.copies, j.copies
		return nil
	}
	to := j.workspace.bucket(j.plan, name, j.file, j.unit, j.setStorageErr)
	to.HasChunks = inBucket(j.record, j.file)
	b, err := storage.OpenS3(to)
	if err != nil {
		if err = errors.Join(err, disk.Close()); j.plan.DefaultStorage != "" {
			return destinationError(err)
		}
		return status.Error(codes.InvalidArgument, err.Error())
	}
	if j.resumes {
		j.output = storage.Continue(b, disk, recording)
		j.store = j.output
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, bucketCheckTimeout)
	defer cancel()
	copied, err := storage.Begin(ctx, b, disk)
	if err != nil {
		return destinationError(errors.Join(err, b.Close(), disk.Close()))
	}
	j.store, j.output = copied, copied
	return nil
}
