package egress

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/cast"
	"maille/node/egress/footage"
	"maille/node/egress/plan"
	"maille/node/egress/recorder"
	"maille/node/egress/statemachine"
	"maille/node/egress/storage"
	"maille/node/work"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// job is a recording that runs on this node. Its info, record and superseded fields are owned by the run goroutine.
type job struct {
	env       *env
	topology  *topology
	registry  *registry
	workspace *workspace

	plan   *plan.Plan
	room   string // copy of info.RoomName
	info   *livekit.EgressInfo
	record *meshpb.Recording
	file   int // index of this job's file in info.FileResults
	term   int // initial record.Term
	// resumes is set unless this job starts the recording.
	resumes bool
	writer  string // see work.NewWriter
	clock   work.Clock
	store   jobStore
	output  fileStore // the same as store, or nil if there is no file output
	copies  *copies   // the same as output, or nil if that is a bucket
	log     *slog.Logger
	// wasShared is set if the bucket or another node has accepted the chunks of the file that this job continues.
	wasShared bool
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
	// superseded is set once this job has lost a conflict with another node's record. loop.next reacts to it.
	superseded bool

	recorder      *recorder.Recorder
	composition   *composition // nil if ffmpeg is not needed
	live          *broadcast   // nil if there are no live outputs
	leave         func()
	started       chan time.Time // this and the next three channels have capacity 1
	stop          chan statemachine.Reason
	failed        chan error
	recordChanged chan struct{}

	duration   atomic.Int64              // final duration in nanoseconds; set at the end
	origin     atomic.Int64              // copy of record.OriginNs
	audioSink  atomic.Pointer[cast.Cast] // receives a single track's audio; may be nil
	storageErr atomic.Pointer[error]     // why the job is waiting for storage, or nil

	roomState roomState
}

// end stops the recording. Only the first reason takes effect.
func (j *job) end(why statemachine.Reason) {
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

var errPanic = status.Error(codes.Internal, fault.ErrPanic.Error())

// launch opens the job's store and starts the job. room is nil if only the file is left to build. If launch fails, it
// releases all of the job's resources. Errors are gRPC status errors.
func (j *job) launch(ctx context.Context, room *meshpb.Room) (err error) {
	if _ = j.unit.Do(func() {
		if err = j.openStore(ctx, room != nil); err != nil {
			j.store = nil
		} else {
			err = j.start(room)
		}
	}); j.unit.Failed() {
		err = errPanic
	}
	if err != nil {
		j.abort()
	}
	return err
}

// start joins the room, unless room is nil, and resumes from any chunks that are already stored. Errors are gRPC status
// errors.
func (j *job) start(room *meshpb.Room) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), listTimeout)
	defer cancel()
	before, err := j.resume(ctx)
	unavailable := errors.Is(err, storage.ErrUnavailable) // if so, the build reads the chunks later
	if err != nil && !unavailable {
		return err
	}
	err = nil
	cfg := recorder.Config{
		Store: j.store, Writer: j.writer, Takeover: j.resumes, Tracks: before.Tracks(), Now: j.clock.Now, Log: j.log,
		Loudest: j.plan.Composite(), Live: j.plan.Live.Any(), Stage: stage(j.plan), Unit: j.unit, Parser: j.parser,
		OnStart: func(at time.Time) { j.origin.Store(at.UnixNano()); j.started <- at },
		Failed:  func(err error) { j.failed <- err },
	}
	if j.plan.Live.Socket != "" {
		cfg.OnAudio = j.onAudio
	}
	if j.record.OriginNs > 0 && j.ended.IsZero() { // otherwise an empty chunk would pad the file up to j.ended
		cfg.Origin = time.Unix(0, j.record.OriginNs)
	}
	j.recorder = recorder.Start(cfg)
	if room != nil {
		j.checkPause()
		var leave func()
		if leave, err = j.enter(room); err == nil {
			j.leave = leave
		}
		if why := j.roomState.whyUnrecordable(); err == nil && j.term == 0 && why != "" {
			err = refused(why)
		}
	}
	if err == nil && room != nil && j.plan.Live.Any() {
		err = j.broadcast(ctx)
	}
	if room == nil {
		j.openPlaylists(ctx)
	}
	if err == nil && room != nil && j.plan.File && j.composes() && !unavailable {
		j.composition, err = j.compose(context.Background(), before)
	}
	return err
}

// resume sets the offset at which the job continues its file, and returns the media up to there. The result is empty
// for a new file, or if there is an error.
func (j *job) resume(ctx context.Context) (*footage.Selection, error) {
	originNs, stored := j.record.OriginNs, footage.Empty(j.store, j.log)
	var err error
	if originNs > 0 && j.ended.IsZero() {
		var opened *footage.Archive
		opened, err = footage.Open(ctx, j.store, originNs, j.log)
		stored = cmp.Or(opened, stored)
	}
	if originNs > 0 {
		origin := time.Unix(0, originNs)
		j.origin.Store(originNs)
		j.clock = j.clock.NotBefore(origin.Add(stored.Latest(originNs)))
		j.resumed = j.clock.Now().Sub(origin)
	}
	return stored.Whole(j.fromStart()), err
}

// fromStart returns the options for media that is read while it is being recorded.
func (j *job) fromStart() footage.Options {
	return footage.Options{Composite: j.plan.Composite(), OriginNs: j.record.OriginNs, Cut: footage.NoLimit}
}

// abort undoes launch for a job that will not run.
func (j *job) abort() {
	if j.shutDown(); j.store == nil {
		return
	}
	// Another node may have started the same automatic recording.
	if _, taken := j.registry.recordings.Get(j.info.EgressId); !j.resumes && !taken {
		ctx, cancel := context.WithTimeout(j.env.ctx, cleanupTimeout)
		defer cancel()
		_ = j.unit.Do(func() {
			if err := j.store.Discard(ctx); err != nil { // the recording has no record under which to retry
				j.log.Warn("cannot delete the chunks of a recording that did not start; delete them manually", "err", err)
			}
		})
	}
	_ = j.unit.Do(func() { _ = j.store.Close() })
}

// stopRecorder ends the media at the given time, and stores the last chunk.
func (j *job) stopRecorder(ctx context.Context, at time.Time) {
	end := at.UnixNano()
	if cut := j.registry.cutTime(j.record, j.info.EgressId); cut > 0 {
		end = min(end, cut)
	}
	j.duration.Store(end - j.record.OriginNs)
	j.recorder.Stop(ctx, at)
}

// length returns the duration of the recording once it has ended.
func (j *job) length() time.Duration { return time.Duration(j.duration.Load()) }

// revoked reports whether the request that started the recording has failed.
func (j *job) revoked() bool { return j.registry.lastCommand(j.info.EgressId).GetRevoked() }

// noteEnd records when the media had to end, and until when it was expected.
func (j *job) noteEnd(why statemachine.Reason, at time.Time) {
	stopped := j.registry.cutTime(j.record, j.info.EgressId)
	switch {
	case !j.ended.IsZero():
		j.record.CutNs = stopped
		j.record.ExpectedEndNs = cmp.Or(j.record.ExpectedEndNs, j.info.EndedAt, stopped)
	case why == statemachine.ReasonLimit:
		j.record.CutNs = at.UnixNano()
	case why == statemachine.ReasonStopped: // at is earlier than the request if the room was already empty
		j.record.CutNs = max(at.UnixNano(), cmp.Or(stopped, j.clock.Now().UnixNano()))
	}
}
