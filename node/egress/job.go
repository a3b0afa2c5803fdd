package egress

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/cast"
	"maille/node/egress/file"
	"maille/node/egress/recorder"
	"maille/node/egress/storage"
	"maille/node/room/events"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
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
	reasonEncrypted  reason = "the room is end-to-end encrypted, so its media cannot be recorded"
	reasonSuperseded reason = "another node has taken over the recording"
	reasonStorage    reason = "the recording could not be written to storage"
)

// job is a recording that runs on this node. Its info and record fields are owned by the run goroutine.
type job struct {
	service *Service
	plan    *plan
	info    *livekit.EgressInfo
	record  *meshpb.Recording
	file    int // index of this job's file in info.FileResults
	store   jobStore
	log     *slog.Logger
	// ended is when the recording ended on a failed node. It is zero if the recording is still in progress.
	ended time.Time
	// resumed is the offset into the recording at which this node took over.
	resumed time.Duration

	recorder    *recorder.Recorder
	composition *composition // nil if ffmpeg is not needed
	live        *broadcast   // nil if there are no live outputs
	leave       func()
	started     chan time.Time // capacity 1, like the next two
	stop        chan reason
	failed      chan error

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

// start joins the room, unless room is nil, and resumes from any chunks that are already stored. Errors are gRPC status
// errors.
func (j *job) start(room *meshpb.Room) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), listTimeout)
	defer cancel()
	archive, err := recorder.OpenArchive(ctx, j.store, j.log)
	unavailable := errors.Is(err, storage.ErrUnavailable) // finish reads the chunks later
	if err != nil && !unavailable {
		return errors.Join(err, j.store.Close())
	}
	if unavailable {
		archive = new(recorder.Archive)
	}
	err = nil
	cfg := recorder.Config{
		Store: j.store, Now: j.service.cfg.Node.Now, Log: j.log, Loudest: j.plan.composite(), Term: int(j.record.Term), Tracks: archive.Tracks,
		Began: func(at time.Time) { j.origin.Store(at.UnixNano()); j.started <- at }, Failed: func(err error) { j.failed <- err }, Live: j.plan.live.any(),
	}
	if j.plan.live.socket != "" {
		cfg.Heard = j.onAudio
	}
	if j.record.OriginNs > 0 {
		j.origin.Store(j.record.OriginNs)
		cfg.Origin = time.Unix(0, j.record.OriginNs)
		j.resumed = j.now().Sub(cfg.Origin)
		archive.Limit(cfg.Term, j.resumed)
	}
	j.recorder = recorder.Start(cfg)
	if room != nil {
		var leave func()
		if leave, err = j.enter(room); err == nil {
			j.leave = leave
		}
		if err == nil && j.encrypted() {
			err = refused(reasonEncrypted)
		}
	}
	if err == nil && room != nil && j.plan.live.any() {
		err = j.broadcast(ctx)
	}
	if err == nil && j.plan.file && j.plan.composite() && !unavailable {
		j.composition, err = j.compose(context.Background(), archive)
	}
	if err != nil {
		j.leave()
		j.recorder.Stop(context.Background(), j.now())
		j.composition.close()
		canceled, cancel := context.WithCancel(context.Background())
		cancel()
		_ = j.live.close(canceled)
		if j.record.Term == 0 {
			_ = j.store.Discard(context.Background())
		}
		_ = j.store.Close()
	}
	return err
}

func (j *job) now() time.Time { return j.service.cfg.Node.Now() }

// announceDelay is how long after a recording starts its next status update is held back. After the response to its
// request, a backend stores the egress ID and notifies the room that recording is starting. The delay allows one second
// for that, since LiveKit Egress takes longer to start, plus half a second for a response that is relayed through
// another node.
const announceDelay = 1500 * time.Millisecond

// run records until the recording ends, then builds the file.
func (j *job) run(ctx context.Context) {
	announceReady, cancel := context.WithTimeout(ctx, announceDelay)
	defer cancel()
	if j.record.Term == 0 {
		j.notify("egress_started")
	}
	why, at := j.wait(ctx, announceReady.Done())
	j.leave()
	j.log.Info("stopping recording", "why", why)
	if why == reasonSuperseded || why == reasonShutdown && len(j.service.cfg.Node.Peers()) > 0 {
		j.handOver(ctx, why, at)
		return
	}
	j.heartbeatUntil(announceReady.Done())
	if j.record.Unannounced {
		j.announce()
	}
	started := j.info.Status != livekit.EgressStatus_EGRESS_STARTING
	if j.info.Status, j.info.EndedAt = livekit.EgressStatus_EGRESS_ENDING, at.UnixNano(); j.info.Details == "" { // already set if it ended before a failover
		j.info.Details = "End reason: " + string(why)
	}
	j.notify("egress_updated")
	j.duration.Store(at.UnixNano() - j.record.OriginNs)
	j.recorder.Stop(ctx, at)
	j.publish()
	err := j.finish(ctx, at)
	j.composition.close()
	if errors.Is(err, errSuperseded) { // salvage deletes or finishes the local chunks
		_ = j.store.Close()
		return
	}
	empty := errors.Is(err, file.ErrEmpty)
	if err != nil && !empty && j.service.watching.Err() != nil { // shutting down; a restart or another node finishes the file
		j.release(ctx)
		_ = j.store.Close()
		return
	}
	j.info.Error = ""
	switch {
	case !started || empty && j.file == 0:
		j.info.Status, j.info.Error = livekit.EgressStatus_EGRESS_ABORTED, "no recordable tracks were published"
	case err != nil && !empty:
		j.info.Status, j.info.Error = livekit.EgressStatus_EGRESS_FAILED, err.Error()
	case why == reasonLimit:
		j.info.Status = livekit.EgressStatus_EGRESS_LIMIT_REACHED
	case why == reasonEncrypted || why == reasonStorage:
		j.info.Status, j.info.Error = livekit.EgressStatus_EGRESS_FAILED, string(why)
	default:
		j.info.Status = livekit.EgressStatus_EGRESS_COMPLETE
	}
	j.log.Info("recording ended", "status", j.info.Status, "err", j.info.Error)
	j.notify("egress_ended")
	j.clean(ctx, err != nil && !empty)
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
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	var changed <-chan struct{}
	if j.live != nil {
		changed = j.live.Changed()
	}
	for {
		select {
		case at := <-j.started:
			j.record.OriginNs = at.UnixNano()
			j.record.Unannounced = j.record.Unannounced || j.info.Status == livekit.EgressStatus_EGRESS_STARTING
			if j.info.Status = livekit.EgressStatus_EGRESS_ACTIVE; j.info.StartedAt == 0 {
				j.info.StartedAt = at.UnixNano()
			}
			if j.plan.file {
				j.info.FileResults = append(j.info.FileResults, &livekit.FileInfo{StartedAt: at.UnixNano()})
			}
			j.publish()
			announce = announceReady
		case <-announce:
			announce = nil
			j.announce()
		case <-changed:
			if j.info.Status == livekit.EgressStatus_EGRESS_ACTIVE && !j.record.Unannounced {
				j.notify("egress_updated")
			}
		case why := <-j.stop:
			if left := j.emptySince(); !left.IsZero() && why != reasonSuperseded {
				return why, left // everyone had left before the stop
			}
			return why, j.now()
		case err := <-j.failed:
			j.log.Warn("failed to store recording", "err", err)
			return reasonStorage, j.now()
		case <-tick.C:
			j.publish()
			if left := j.emptySince(); !left.IsZero() && j.now().Sub(left) >= rejoinTimeout {
				return reasonEmpty, left
			}
			if limit := j.service.cfg.Longest; limit > 0 && j.record.OriginNs > 0 && j.now().UnixNano()-j.record.OriginNs >= int64(limit) {
				return reasonLimit, j.now()
			}
		case <-ctx.Done():
			return reasonShutdown, j.now()
		}
	}
}

var errSuperseded = errors.New(string(reasonSuperseded))

// finish builds the file and stores its details in j.info.
func (j *job) finish(ctx context.Context, ended time.Time) error {
	if j.record.OriginNs == 0 {
		return file.ErrEmpty
	}
	var out recorder.Result
	var err error
	done := make(chan struct{})
	ctx, cancel := context.WithTimeout(ctx, ended.Add(chunkRetention).Sub(j.now()))
	defer cancel()
	go func() {
		defer close(done)
		sent := make(chan error, 1)
		go func() { sent <- j.live.close(ctx) }()
		if j.plan.file {
			if err = j.composeLate(ctx); err == nil {
				out, err = j.finalize(ctx)
			}
		}
		if failed := <-sent; !j.plan.file {
			err = failed
		} else if failed != nil {
			j.log.Warn("failed to send live output", "err", failed)
		}
	}()
	if j.heartbeatUntil(done) {
		cancel()
		<-done
		return errSuperseded
	}
	if err != nil || !j.plan.file {
		return err
	}
	f := j.info.FileResults[len(j.info.FileResults)-1]
	f.Filename, f.Location, f.Size = out.Filename, out.Location, out.Size
	f.EndedAt, f.Duration = ended.UnixNano(), int64(out.End)
	if j.live == nil {
		j.info.Result = &livekit.EgressInfo_File{File: f} // for legacy clients
	}
	return nil
}

// composeLate starts the composition if it could not start during the takeover because the chunks were unreadable.
func (j *job) composeLate(ctx context.Context) error {
	if !j.plan.composite() || j.composition != nil {
		return nil
	}
	archive, err := recorder.OpenArchive(ctx, j.store, j.log)
	if err != nil {
		return err
	}
	archive.Limit(int(j.record.Term), j.resumed)
	j.composition, err = j.compose(ctx, archive)
	return err
}

// publish writes the recording's current state to the shared store.
func (j *job) publish() {
	ending, grace := j.info.Status == livekit.EgressStatus_EGRESS_ENDING, uploadGracePeriod
	if ending {
		grace = 0
		if j.info.Error = ""; j.storageErr.Load() != nil {
			j.info.Error = "the file is waiting for storage and will be retried: " + (*j.storageErr.Load()).Error()
		}
	}
	j.live.describe(j.info)
	if first := j.first(); first != nil && j.record.FirstTrack == nil {
		j.record.FirstOwner = first.owner
		j.record.FirstTrack, _ = proto.Marshal(first.info)
	}
	if j.record.OriginNs > 0 && j.ended.IsZero() {
		j.setLocalOnly(j.store.Local(grace))
	}
	if err := j.service.put(j.record, j.info); err != nil {
		j.log.Warn("failed to publish recording state to the cluster", "err", err)
	}
}

// heartbeatUntil sends heartbeats until done is closed, so that other nodes know that this node is still working on the
// file. It returns true immediately if another node has taken over and this node must yield.
func (j *job) heartbeatUntil(done <-chan struct{}) (superseded bool) {
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			j.publish()
		case why := <-j.stop:
			if why == reasonSuperseded {
				return true
			}
		case <-done:
			return false
		}
	}
}

// announce reports that the recording is active.
func (j *job) announce() {
	j.record.Unannounced = false
	j.notify("egress_updated")
}

// notify publishes the recording's state to the cluster and sends a webhook event to backends.
func (j *job) notify(event string) {
	j.info.UpdatedAt = j.now().UnixNano()
	j.publish()
	info := redacted(j.info)
	state := info.Status.String()
	for _, s := range info.StreamResults {
		state += fmt.Sprint(s.Status, s.StartedAt > 0, s.Retries)
	}
	j.service.cfg.Node.Event(&livekit.WebhookEvent{Event: event, Id: events.ID(event, info.EgressId+state), EgressInfo: proto.CloneOf(info)})
}
