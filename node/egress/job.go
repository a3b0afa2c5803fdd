package egress

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/egress/cast"
	"maille/node/egress/file"
	"maille/node/egress/plan"
	"maille/node/egress/recorder"
	"maille/node/egress/storage"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// reason is why a recording ends.
type reason string

const (
	reasonFailed     reason = "the recording node failed"
	reasonStopped    reason = "stopped"
	reasonEmpty      reason = "all participants have left"
	reasonRoom       reason = "the room has ended"
	reasonLimit      reason = "the maximum duration was reached"
	reasonShutdown   reason = "the node is shutting down"
	reasonEncrypted  reason = "the media is end-to-end encrypted, so it cannot be recorded"
	reasonCodec      reason = "the media uses a codec that cannot be recorded; publish Opus, VP8, VP9, AV1, H.264 or H.265"
	reasonPanic      reason = "an internal error occurred; see the log of the recording node for the cause"
	reasonCrashes    reason = "too many nodes failed while they ran the recording"
	reasonSuperseded reason = "another node has taken over the recording"
	reasonStorage    reason = "the recording could not be written to storage"
)

// details returns the reason as it appears in EgressInfo.Details.
func (r reason) details() string { return "End reason: " + string(r) }

// job is a recording that runs on this node. Its info, record and superseded fields are owned by the run goroutine.
type job struct {
	service *Service
	plan    *plan.Plan
	info    *livekit.EgressInfo
	record  *meshpb.Recording
	file    int // index of this job's file in info.FileResults
	term    int // initial record.Term; used in this job's chunk names
	store   jobStore
	log     *slog.Logger
	// unit ends the recording if it panics. parser runs the code that parses a publisher's media. In a composite it is a
	// separate unit, whose panics affect only that publisher's track.
	unit, parser *fault.Unit
	// encoder releases the video encoder that is reserved for the job's next ffmpeg run. It is nil if there is none.
	encoder func()
	// healthySince is when the job started, or when it last did work that counts as a possible cause of a crash.
	healthySince time.Time
	// ended is when the recording ended on a failed node. It is zero if the recording is still in progress.
	ended time.Time
	// resumed is the offset into the recording at which this node took over.
	resumed time.Duration
	// superseded is set once this job has lost a conflict with another node's record.
	superseded bool

	recorder      *recorder.Recorder
	composition   *composition // nil if ffmpeg is not needed
	live          *broadcast   // nil if there are no live outputs
	leave         func()
	started       chan time.Time // this and the next three channels have capacity 1
	stop          chan reason
	failed        chan error
	recordChanged chan struct{}

	duration   atomic.Int64              // final duration in nanoseconds; set at the end
	origin     atomic.Int64              // copy of record.OriginNs
	audioSink  atomic.Pointer[cast.Cast] // receives a single track's audio; may be nil
	storageErr atomic.Pointer[error]     // why the job is waiting for storage, or nil

	mu        sync.Mutex // guards the fields below
	roomState roomState
}

// end stops the recording. Only the first reason takes effect.
func (j *job) end(why reason) {
	select {
	case j.stop <- why:
	default:
	}
}

// try returns the result of fn, or fault.ErrPanic if fn panics.
func (j *job) try(fn func() error) (err error) {
	if panicked := j.unit.Do(func() { err = fn() }); panicked != nil {
		return panicked
	}
	return err
}

// start joins the room, unless room is nil, and resumes from any chunks that are already stored. Errors are gRPC status
// errors.
func (j *job) start(room *meshpb.Room) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), listTimeout)
	defer cancel()
	archive, err := recorder.OpenArchive(ctx, j.store, j.log)
	unavailable := errors.Is(err, storage.ErrUnavailable) // if so, finish reads the chunks later
	if err != nil && !unavailable {
		return err
	}
	if unavailable {
		archive = new(recorder.Archive)
	}
	err = nil
	cfg := recorder.Config{
		Store: j.store, Now: time.Now, Log: j.log, Loudest: j.plan.Composite(), Term: j.term, Tracks: archive.Tracks, Unit: j.unit, Parser: j.parser,
		OnStart: func(at time.Time) { j.origin.Store(at.UnixNano()); j.started <- at }, Failed: func(err error) { j.failed <- err }, Live: j.plan.Live.Any(),
		Stage: stage(j.plan),
	}
	if j.plan.Live.Socket != "" {
		cfg.OnAudio = j.onAudio
	}
	if j.record.OriginNs > 0 {
		j.origin.Store(j.record.OriginNs)
		origin := time.Unix(0, j.record.OriginNs)
		j.resumed = time.Since(origin)
		archive.Limit(cfg.Term, j.resumed)
		if j.ended.IsZero() { // otherwise the recorder would add an empty chunk, and pad the file up to j.ended
			cfg.Origin = origin
		}
	}
	j.recorder = recorder.Start(cfg)
	if room != nil {
		var leave func()
		if leave, err = j.enter(room); err == nil {
			j.leave = leave
		}
		if why := j.unrecordable(); err == nil && j.term == 0 && why != "" {
			err = refused(why)
		}
	}
	if err == nil && room != nil && j.plan.Live.Any() {
		err = j.broadcast(ctx)
	}
	if room == nil {
		j.openPlaylists(ctx)
	}
	if err == nil && j.plan.File && j.plan.Composite() && !unavailable {
		j.composition, err = j.compose(context.Background(), archive)
	}
	return err
}

// abort undoes launch for a job that will not run.
func (j *job) abort() {
	if j.shutDown(); j.store == nil {
		return
	}
	if j.term == 0 {
		_ = j.unit.Do(func() { _ = j.store.Discard(context.Background()) })
	}
	_ = j.unit.Do(func() { _ = j.store.Close() })
}

// announceDelay is how long the first status update is held back after a recording starts. Once a backend receives the
// start response, it needs time to store the egress ID and notify the room. The delay allows one second for that, since
// LiveKit Egress takes longer than that to start, plus half a second in case the response is relayed through another
// node.
const announceDelay = 1500 * time.Millisecond

// run records until the recording ends, then builds the file.
func (j *job) run(ctx context.Context) {
	announceReady, cancel := context.WithTimeout(ctx, announceDelay)
	defer cancel()
	if j.term == 0 {
		j.service.emit("egress_started", j.record, j.info)
	}
	j.publish()
	var why reason
	var at time.Time
	if j.unit.Do(func() { why, at = j.wait(ctx, announceReady.Done()) }) != nil {
		why, at = reasonPanic, time.Now()
	}
	j.leave()
	j.log.Info("stopping recording", "why", why)
	if why == reasonShutdown && !j.unit.Failed() && len(j.service.inRegion(j.record, j.info, j.service.cluster.Peers())) > 0 {
		j.handOver(ctx, at)
		return
	}
	if j.publishUntil(announceReady.Done()); j.superseded {
		j.handOver(ctx, at)
		return
	}
	if j.record.Unannounced {
		j.announce()
	}
	started := j.info.Status != livekit.EgressStatus_EGRESS_STARTING
	if j.info.Status, j.info.EndedAt = livekit.EgressStatus_EGRESS_ENDING, at.UnixNano(); j.info.Details == "" { // already set if it ended before a failover
		j.info.Details = why.details()
	}
	j.notify("egress_updated")
	j.duration.Store(at.UnixNano() - j.record.OriginNs)
	j.recorder.Stop(ctx, at)
	j.publish()
	err := j.finish(ctx, at)
	j.composition.close()
	if j.superseded { // salvage deletes or finishes the local chunks
		_ = j.store.Close()
		return
	}
	empty := errors.Is(err, file.ErrEmpty)
	if err != nil && !empty && !j.unit.Failed() && j.service.watching.Err() != nil { // shutting down; a restart or another node finishes the file
		j.release(ctx)
		_ = j.store.Close()
		return
	}
	j.info.Error = j.live.incomplete()
	switch {
	case j.unit.Failed() || errors.Is(err, fault.ErrPanic): // the encoder reports its panic before the unit does
		j.info.Status, j.info.Error = livekit.EgressStatus_EGRESS_FAILED, string(reasonPanic)
	case why == reasonEncrypted || why == reasonCodec:
		j.info.Status, j.info.Error = livekit.EgressStatus_EGRESS_FAILED, string(why)
	case !started || empty && j.file == 0:
		j.info.Status, j.info.Error = livekit.EgressStatus_EGRESS_ABORTED, j.whyEmpty()
	case err != nil && !empty:
		j.info.Status, j.info.Error = livekit.EgressStatus_EGRESS_FAILED, err.Error()
	case why == reasonLimit:
		j.info.Status = livekit.EgressStatus_EGRESS_LIMIT_REACHED
	case why == reasonStorage:
		j.info.Status, j.info.Error = livekit.EgressStatus_EGRESS_FAILED, string(why)
	default:
		j.info.Status = livekit.EgressStatus_EGRESS_COMPLETE
	}
	if s := j.info.Status; s == livekit.EgressStatus_EGRESS_COMPLETE || s == livekit.EgressStatus_EGRESS_LIMIT_REACHED {
		j.writeManifest(ctx)
	}
	j.log.Info("recording ended", "status", j.info.Status, "err", j.info.Error)
	if j.notify("egress_ended"); !j.superseded {
		j.clean(ctx, err != nil && !empty)
	}
	_ = j.store.Close()
}

// wait blocks until the recording ends, and returns the reason and the end time. It announces that the recording is
// active, but not before announceReady is closed.
func (j *job) wait(ctx context.Context, announceReady <-chan struct{}) (reason, time.Time) {
	if !j.ended.IsZero() {
		return reasonFailed, j.ended
	}
	var announce <-chan struct{}
	if j.record.Unannounced { // the previous node did not announce it
		announce = announceReady
	}
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var changed <-chan struct{}
	if j.live != nil {
		changed = j.live.Changed()
	}
	for !j.superseded {
		select {
		case at := <-j.started:
			j.activate(at)
			announce = announceReady
		case <-announce:
			announce = nil
			j.announce()
		case <-changed:
			if j.info.Status == livekit.EgressStatus_EGRESS_ACTIVE && !j.record.Unannounced {
				j.notify("egress_updated")
			}
		case why := <-j.stop:
			if len(j.started) > 0 { // select chooses at random
				j.activate(<-j.started)
			}
			if left := j.emptySince(); !left.IsZero() {
				return why, left // everyone had left before the stop
			}
			return why, time.Now()
		case err := <-j.failed:
			j.log.Warn("failed to store recording", "err", err)
			return reasonStorage, time.Now()
		case <-j.recordChanged:
			j.publish()
		case <-tick.C:
			j.publish()
			if left := j.emptySince(); !left.IsZero() && time.Since(left) >= rejoinTimeout {
				return reasonEmpty, left
			}
			if limit := time.Duration(j.service.deps.Config.Record.LongestS) * time.Second; limit > 0 && j.record.OriginNs > 0 && time.Since(time.Unix(0, j.record.OriginNs)) >= limit {
				return reasonLimit, time.Now()
			}
		case <-ctx.Done():
			return reasonShutdown, time.Now()
		}
	}
	return reasonSuperseded, time.Now()
}

// activate notes that the recorder has started the job's file.
func (j *job) activate(at time.Time) {
	j.record.OriginNs = at.UnixNano()
	j.record.Unannounced = j.record.Unannounced || j.info.Status == livekit.EgressStatus_EGRESS_STARTING
	if j.info.Status = livekit.EgressStatus_EGRESS_ACTIVE; j.info.StartedAt == 0 {
		j.info.StartedAt = at.UnixNano()
	}
	if j.plan.File {
		j.info.FileResults = append(j.info.FileResults, &livekit.FileInfo{StartedAt: at.UnixNano()})
	}
	j.publish()
}

// finish builds the file and stores its details in j.info. It gives up if the job is superseded.
func (j *job) finish(ctx context.Context, ended time.Time) error {
	if j.record.OriginNs == 0 {
		canceled, cancel := context.WithCancel(ctx)
		cancel()
		_ = j.live.close(canceled)
		return file.ErrEmpty
	}
	var out recorder.Result
	var err, liveErr error
	unrecordable := j.onlyUnrecordable()
	done := make(chan struct{})
	ctx, cancel := context.WithTimeout(ctx, time.Until(ended.Add(chunkRetention)))
	var wg sync.WaitGroup
	defer func() { // also if the job is superseded or panics
		cancel()
		wg.Wait()
		j.reportStored(out)
	}()
	j.unit.Go(&wg, func() {
		defer close(done)
		var sending sync.WaitGroup
		j.unit.Go(&sending, func() { liveErr = j.live.close(ctx) })
		if j.plan.File && !unrecordable {
			err = j.try(func() (err error) {
				if err = j.composeLate(ctx); err == nil {
					out, err = j.finalize(ctx)
				}
				return err
			})
		}
		sending.Wait()
	})
	if j.publishUntil(done); j.superseded {
		return nil
	}
	if unrecordable {
		return file.ErrEmpty
	}
	if !j.plan.File {
		err = liveErr
	} else if liveErr != nil {
		j.log.Warn("failed to send live output", "err", liveErr)
	}
	if err != nil || !j.plan.File {
		return err
	}
	f := j.info.FileResults[len(j.info.FileResults)-1]
	f.Filename, f.Location, f.Size = out.Filename, out.Location, out.Size
	f.EndedAt, f.Duration = ended.UnixNano(), int64(out.End)
	if !j.ended.IsZero() { // j.ended is only an upper bound; see lastAlive
		f.EndedAt = min(f.EndedAt, f.StartedAt+f.Duration)
		j.info.EndedAt = f.EndedAt
	}
	if j.live == nil {
		j.info.Result = &livekit.EgressInfo_File{File: f} // for legacy clients
	}
	return nil
}

// composeLate starts the composition if it could not start during the takeover because the chunks were unreadable.
func (j *job) composeLate(ctx context.Context) error {
	if !j.plan.Composite() || j.composition != nil {
		return nil
	}
	archive, err := recorder.OpenArchive(ctx, j.store, j.log)
	if err != nil {
		return err
	}
	archive.Limit(j.term, j.resumed)
	j.composition, err = j.compose(ctx, archive)
	return err
}
