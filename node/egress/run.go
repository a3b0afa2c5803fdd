package egress

import (
	"cmp"
	"context"
	"time"

	"maille/node/egress/statemachine"
	"maille/proto/livekit"
)

// announceDelay is how long the first status update is held back after a recording starts. Once a backend receives the
// start response, it needs time to store the egress ID and notify the room. The delay allows one second for that, since
// LiveKit Egress takes longer than that to start, plus half a second in case the response is relayed through another
// node.
const announceDelay = 1500 * time.Millisecond

// loop drives a job through the states of package statemachine. It turns what happens into events, and performs the
// resulting actions.
type loop struct {
	job         *job
	state       statemachine.State
	ticks       <-chan time.Time
	announceDue <-chan struct{}     // closed after announceDelay
	queued      *statemachine.Event // the next event, or nil
	build       *build              // nil before StartBuild
	result      statemachine.Result
}

// run records until the recording ends, then builds the file.
func (j *job) run(ctx context.Context) {
	delay, cancel := context.WithTimeout(ctx, announceDelay)
	defer cancel()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	l := &loop{job: j, state: j.initialState(), ticks: ticker.C, announceDue: delay.Done()}
	defer func() {
		if l.build != nil { // after a panic, it may still be running
			l.build.stop()
		}
	}()
	for l.state.Phase != statemachine.Done {
		if l.state.Phase != statemachine.Recording {
			l.step(ctx)
		} else if j.unit.Do(func() { l.step(ctx) }) != nil { // the media so far can still become a file
			l.queued = &statemachine.Event{Kind: statemachine.Stop, At: j.clock.Now(), Reason: statemachine.ReasonPanic}
		}
	}
}

func (j *job) initialState() statemachine.State {
	s := statemachine.State{
		Takeover: j.term > 0, LaterFile: j.file > 0, MaxDuration: time.Duration(j.env.deps.Config.Record.LongestS) * time.Second,
		Started: j.info.Status != livekit.EgressStatus_EGRESS_STARTING, Unannounced: j.record.Unannounced, End: j.ended,
	}
	if why := statemachine.ReasonOf(j.info.Details); !j.ended.IsZero() && (why.IsFault() || why == statemachine.ReasonLimit) {
		s.Reason = why
	}
	if j.record.OriginNs > 0 {
		s.Origin = time.Unix(0, j.record.OriginNs)
	}
	return s
}

func (l *loop) step(ctx context.Context) {
	var actions []statemachine.Action
	l.state, actions = l.state.Step(l.next(ctx))
	for _, a := range actions {
		l.perform(ctx, a)
	}
}

// next returns the job's next event.
func (l *loop) next(ctx context.Context) statemachine.Event {
	j := l.job
	switch queued := l.queued; {
	case queued != nil:
		l.queued = nil
		return *queued
	case j.superseded:
		return statemachine.Event{Kind: statemachine.Superseded, At: j.clock.Now()}
	case l.state.Phase.Waits():
		return l.wait(ctx)
	}
	e := statemachine.Event{Kind: statemachine.Proceed, Panicked: j.unit.Failed(), ShuttingDown: j.env.watching.Err() != nil, Result: l.result}
	e.HasSuccessor = e.ShuttingDown && len(j.topology.inRegion(j.record, j.info, j.env.cluster.Peers())) > 0
	e.Resumable = j.workspace.resumes != nil && j.live == nil && j.workspace.resumes(j.info)
	e.MayRetry = j.plan.File && mayRetry(j.record)
	return e
}

// wait blocks until something happens. A channel that stays closed is only read in the phase that waits for it.
func (l *loop) wait(ctx context.Context) statemachine.Event {
	j := l.job
	var announceDue, canceled, outputsChanged, built <-chan struct{}
	if l.state.AwaitsAnnouncement() {
		announceDue = l.announceDue
	}
	switch l.state.Phase {
	case statemachine.Recording:
		if canceled = ctx.Done(); j.live != nil {
			outputsChanged = j.live.Changed()
		}
	case statemachine.Building:
		built = l.build.done
	}
	select {
	case at := <-j.started:
		return statemachine.Event{Kind: statemachine.MediaStarted, At: at}
	case <-announceDue:
		return statemachine.Event{Kind: statemachine.AnnounceDue}
	case <-outputsChanged:
		return statemachine.Event{Kind: statemachine.OutputsChanged}
	case <-j.recordChanged:
		return statemachine.Event{Kind: statemachine.RecordChanged}
	case <-l.ticks:
		j.checkPause()
		return statemachine.Event{Kind: statemachine.Tick, At: j.clock.Now(), EmptySince: j.abandonedSince()}
	case why := <-j.stop:
		stop := statemachine.Event{Kind: statemachine.Stop, At: j.clock.Now(), Reason: why, EmptySince: j.emptySince()}
		if len(j.started) == 0 {
			return stop
		}
		l.queued = &stop // select chooses at random
		return statemachine.Event{Kind: statemachine.MediaStarted, At: <-j.started}
	case err := <-j.failed:
		j.log.Warn("failed to store recording", "err", err)
		return statemachine.Event{Kind: statemachine.Stop, At: j.clock.Now(), Reason: statemachine.ReasonStorage}
	case <-canceled:
		return statemachine.Event{Kind: statemachine.Stop, At: j.clock.Now(), Reason: statemachine.ReasonShutdown}
	case <-built:
		return statemachine.Event{Kind: statemachine.BuildEnded}
	}
}

func (j *job) emptySince() time.Time { return j.clock.At(j.roomState.emptySince()) }

// abandonedSince is like emptySince, but zero while the participants are expected back.
func (j *job) abandonedSince() time.Time {
	since, continues := j.emptySince(), j.workspace.continues
	if !since.IsZero() && continues != nil && continues(j.info) {
		return time.Time{}
	}
	return since
}

func (l *loop) perform(ctx context.Context, a statemachine.Action) {
	switch j, s := l.job, l.state; a {
	case statemachine.Publish:
		j.publish()
	case statemachine.ReportStarted:
		j.registry.emit("egress_started", j.record, j.info)
	case statemachine.Activate:
		j.record.OriginNs, j.record.Unannounced = s.Origin.UnixNano(), s.Unannounced
		j.info.Status, j.info.StartedAt = livekit.EgressStatus_EGRESS_ACTIVE, cmp.Or(j.info.StartedAt, j.record.OriginNs)
		if j.plan.File {
			j.info.FileResults = append(j.info.FileResults, &livekit.FileInfo{StartedAt: j.record.OriginNs})
		}
		j.publish()
	case statemachine.ReportActive:
		j.record.Unannounced = false
		j.notify("egress_updated")
	case statemachine.LeaveRoom:
		j.leave()
		j.log.Info("stopping recording", "why", s.Reason)
	case statemachine.ReportEnding:
		j.noteEnd(s.Reason, s.End)
		j.info.Status, j.info.EndedAt = livekit.EgressStatus_EGRESS_ENDING, s.End.UnixNano()
		j.info.Details = cmp.Or(j.info.Details, s.Reason.Details()) // already set if it ended before a failover
		j.notify("egress_updated")
	case statemachine.StopRecorder:
		j.stopRecorder(ctx, s.End)
	case statemachine.StartBuild:
		l.build = j.startBuild(ctx, s.End)
	case statemachine.CollectBuild:
		l.result = j.collect(l.build)
	case statemachine.CloseBuild:
		l.build.stop()
		j.composition.close()
	case statemachine.WriteManifest:
		j.writeManifest(ctx)
	case statemachine.ReportEnded:
		j.info.Status, j.info.Error = s.Outcome.Status, s.Outcome.Error
		j.log.Info("recording ended", "status", j.info.Status, "err", j.info.Error)
		j.notify("egress_ended")
	case statemachine.KeepChunks:
		j.keepChunks(ctx)
	case statemachine.DeleteChunks:
		j.deleteChunks(ctx, l.build.finisher)
	case statemachine.Release:
		j.release(ctx)
	case statemachine.Retry:
		j.retry(ctx, l.result.Err)
	case statemachine.HandOver:
		j.handOver(ctx, s.End)
	case statemachine.Suspend:
		j.suspend(ctx, s.End)
	case statemachine.Yield:
		j.yield(ctx, s.End)
	case statemachine.Close:
		if j.superseded {
			j.listSeparately(l.build.finisher)
		}
		_ = j.store.Close()
	}
}
