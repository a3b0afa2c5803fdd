package egress

import (
	"context"
	"errors"
	"time"

	"maille/node/egress/file"
)

const (
	// settleTimeout is how long this node delays the handover at shutdown while its last chunks upload. If another node
	// has already taken over, there is nothing to delay, so the upload may take up to lateSettleTimeout.
	settleTimeout     = 3 * time.Second
	lateSettleTimeout = time.Minute
)

// handOver passes the recording to another node at shutdown.
func (j *job) handOver(ctx context.Context, at time.Time) {
	j.stopRecorder(ctx, at)
	j.live.handOver()
	shared := j.release(ctx)
	j.closeLive(ctx, settleTimeout) // the next node reads the playlist only when its own first segment is ready
	own := onlyOn(j.record, j.file) == j.env.cluster.Self()
	if shared {
		_ = j.store.Forget(ctx) // otherwise the salvager does it after a restart
	} else if !own {
		j.settle(ctx, lateSettleTimeout)
	}
	j.closePart(ctx, own)
}

// suspend keeps the chunks, so that this node continues the same file after its restart, as it does after a crash.
func (j *job) suspend(ctx context.Context, at time.Time) {
	j.stopRecorder(ctx, at)
	j.release(ctx)
	j.composition.close()
	_ = j.store.Close()
}

// yield stops this node's work on a recording that another node has taken over.
func (j *job) yield(ctx context.Context, at time.Time) {
	j.stopRecorder(ctx, at)
	j.live.handOver()
	j.closeLive(ctx, 0)
	j.settle(ctx, lateSettleTimeout)
	rec, info := j.registry.get(j.info.EgressId)
	own := fileStartedAt(info, j.record.OriginNs) != nil && onlyOn(rec, j.file) == j.env.cluster.Self()
	j.closePart(ctx, own)
}

// closePart builds a separate file of this node's chunks if the next node cannot read them. Otherwise they stay on the
// disk until the salvager finds them in a file.
func (j *job) closePart(ctx context.Context, separateFile bool) {
	var err error
	if separateFile && j.plan.File && j.record.OriginNs > 0 {
		err = j.newFinisher().finishPart(ctx)
	}
	j.composition.close()
	if err = errors.Join(err, j.store.Close()); err != nil {
		j.log.Warn("failed to finish this node's part of the recording", "err", err)
	}
}

// closeLive closes the live outputs after a handover. It stores the last HLS segments unless that exceeds the timeout.
func (j *job) closeLive(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := j.live.close(ctx); err != nil {
		j.log.Info("live recording handed over", "err", err)
	}
}

// release lets another node take over immediately. It reports whether other nodes can read all chunks.
func (j *job) release(ctx context.Context) bool {
	shared := j.settle(ctx, settleTimeout)
	if j.ended.IsZero() && j.record.OriginNs > 0 {
		j.setLocalOnly(!shared)
	}
	j.record.Node = ""
	if _, err := j.write(); err != nil {
		j.log.Warn("failed to hand over recording", "err", err)
	}
	return shared
}

// finishPart builds a file from the chunks that only this node has, publishes the result to the cluster, and deletes
// the chunks.
func (f *finisher) finishPart(ctx context.Context) error {
	if err := f.open(ctx); err != nil {
		return err
	}
	err := f.storeWhole(ctx, f.rec.OriginNs)
	if errors.Is(err, file.ErrEmpty) {
		err = f.concludePart()
	}
	if err = errors.Join(err, f.list()); err != nil {
		return err
	}
	_, err = f.retire(ctx, false)
	return err
}
