package egress

import (
	"context"
	"errors"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/recorder"
	"maille/proto/livekit"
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
	j.closePart(ctx, at, !shared)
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
	late, cancel := context.WithTimeout(ctx, lateSettleTimeout)
	defer cancel()
	j.store.Settle(late)
	rec, _ := j.registry.get(j.info.EgressId)
	j.closePart(ctx, at, onlyOn(rec, j.file) == j.env.cluster.Self())
}

// closePart disposes of this node's chunks. They become a separate file if the next node cannot read them.
func (j *job) closePart(ctx context.Context, at time.Time, separateFile bool) {
	var err error
	switch {
	case !separateFile:
		err = j.store.Forget(ctx)
	case j.record.OriginNs > 0:
		err = j.finishPart(ctx, at)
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
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	shared := j.store.Settle(ctx)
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
func (j *job) finishPart(ctx context.Context, ended time.Time) error {
	out, err := j.finalize(ctx)
	if errors.Is(err, file.ErrEmpty) { // a part with an end but no name tells the others not to wait for it
		out, err = recorder.Result{}, nil
	}
	if err != nil {
		return err
	}
	j.reportStored(out)
	f := &livekit.FileInfo{Filename: out.Filename, Location: out.Location, Size: out.Size, Duration: int64(out.End), StartedAt: j.record.OriginNs}
	if f.EndedAt = f.StartedAt + f.Duration; !ended.IsZero() {
		f.EndedAt = ended.UnixNano()
	}
	if err := j.registry.lateFiles.Put(j.info.EgressId+"/"+j.env.cluster.Self()+chunkSetName("", j.file), f); err != nil {
		return err
	}
	return j.store.Discard(ctx)
}
