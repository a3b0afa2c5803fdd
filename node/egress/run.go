package egress

import (
	"cmp"
	"context"
	"time"

	"maille/node/egress/lifecycle"
	"maille/proto/livekit"
)

// announceDelay is how long the first status update is held back after a recording starts. Once a backend receives the
// start response, it needs time to store the egress ID and notify the room. The delay allows one second for that, since
// LiveKit Egress takes longer than that to start, plus half a second in case the response is relayed through another
// node.
const announceDelay = 1500 * time.Millisecond

// loop drives a job through the state machine of package lifecycle. It turns what happens into events, and performs the
// resulting actions.
type loop struct {
	job         *job
	state       lifecycle.State
	ticks       <-chan time.Time
	announceDue <-chan struct{}  // closed after announceDelay
	queued      *lifecycle.Event // the next event, or nil
	build       *build           // nil before StartBuild
	result      lifecycle.Result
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
	for l.state.Phase != lifecycle.Done {
		if l.state.Phase != lifecycle.Recording {
			l.step(ctx)
		} else if j.unit.Do(func() { l.step(ctx) }) != nil { // the media so far can still become a file
			l.queued = &lifecycle.Event{Kind: lifecycle.Stop, At: time.Now(), Reason: lifecycle.ReasonPanic}
		}
	}
}

func (j *job) initialState() lifecycle.State {
	s := lifecycle.State{
		Takeover: j.term > 0, LaterFile: j.file > 0, MaxDuration: time.Duration(j.env.deps.Config.Record.LongestS) * time.Second,
		Started: j.info.Status != livekit.EgressStatus_EGRESS_STARTING, Unannounced: j.record.Unannounced, End: j.ended,
	}
	if j.record.OriginNs > 0 {
		s.Origin = time.Unix(0, j.record.OriginNs)
	}
	return s
}

func (l *loop) step(ctx context.Context) {
	var actions []lifecycle.Action
	l.state, actions = l.state.Step(l.next(ctx))
	for _, a := range actions {
		l.perform(ctx, a)
	}
}

// next returns the job's next event.
func (l *loop) next(ctx context.Context) lifecycle.Event {
	j := l.job
	switch queued := l.queued; {
	case queued != nil:
		l.queued = nil
		return *queued
	case j.superseded:
		return lifecycle.Event{Kind: lifecycle.Superseded, At: time.Now()}
	case l.state.Phase.Waits():
		return l.wait(ctx)
	}
	e := lifecycle.Event{Kind: lifecycle.Proceed, Panicked: j.unit.Failed(), ShuttingDown: j.env.watching.Err() != nil, Result: l.result}
	e.HasSuccessor = e.ShuttingDown && len(j.topology.inRegion(j.record, j.info, j.env.cluster.Peers())) > 0
	return e
}

// wait blocks until something happens. A channel that stays closed is only read in the phase that waits for it.
func (l *loop) wait(ctx context.Context) lifecycle.Event {
	j := l.job
	var announceDue, canceled, outputsChanged, built <-chan struct{}
	if l.state.AwaitsAnnouncement() {
		announceDue = l.announceDue
	}
	switch l.state.Phase {
	case lifecycle.Recording:
		if canceled = ctx.Done(); j.live != nil {
			outputsChanged = j.live.Changed()
		}
	case lifecycle.Building:
		built = l.build.done
	}
	select {
	case at := <-j.started:
		return lifecycle.Event{Kind: lifecycle.MediaStarted, At: at}
	case <-announceDue:
		return lifecycle.Event{Kind: lifecycle.AnnounceDue}
	case <-outputsChanged:
		return lifecycle.Event{Kind: lifecycle.OutputsChanged}
	case <-j.recordChanged:
		return lifecycle.Event{Kind: lifecycle.RecordChanged}
	case <-l.ticks:
		return lifecycle.Event{Kind: lifecycle.Tick, At: time.Now(), EmptySince: j.roomState.emptySince()}
	case why := <-j.stop:
		stop := lifecycle.Event{Kind: lifecycle.Stop, At: time.Now(), Reason: why, EmptySince: j.roomState.emptySince()}
		if len(j.started) == 0 {
			return stop
		}
		l.queued = &stop // select chooses at random
		return lifecycle.Event{Kind: lifecycle.MediaStarted, At: <-j.started}
	case err := <-j.failed:
		j.log.Warn("failed to store recording", "err", err)
		return lifecycle.Event{Kind: lifecycle.Stop, At: time.Now(), Reason: lifecycle.ReasonStorage}
	case <-canceled:
		return lifecycle.Event{Kind: lifecycle.Stop, At: time.Now(), Reason: lifecycle.ReasonShutdown}
	case <-built:
		return lifecycle.Event{Kind: lifecycle.BuildEnded}
	}
}

func (l *loop) perform(ctx context.Context, a lifecycle.Action) {
	switch j, s := l.job, l.state; a {
	case lifecycle.Publish:
		j.publish()
	case lifecycle.ReportStarted:
		j.registry.emit("egress_started", j.record, j.info)
	case lifecycle.Activate:
		j.record.OriginNs, j.record.Unannounced = s.Origin.UnixNano(), s.Unannounced
		j.info.Status, j.info.StartedAt = livekit.EgressStatus_EGRESS_ACTIVE, cmp.Or(j.info.StartedAt, j.record.OriginNs)
		if j.plan.File {
			j.info.FileResults = append(j.info.FileResults, &livekit.FileInfo{StartedAt: j.record.OriginNs})
		}
		j.publish()
	case lifecycle.ReportActive:
		j.record.Unannounced = false
		j.notify("egress_updated")
	case lifecycle.LeaveRoom:
		j.leave()
		j.log.Info("stopping recording", "why", s.Reason)
	case lifecycle.ReportEnding:
		j.info.Status, j.info.EndedAt = livekit.EgressStatus_EGRESS_ENDING, s.End.UnixNano()
		j.info.Details = cmp.Or(j.info.Details, s.Reason.Details()) // already set if it ended before a failover
		j.notify("egress_updated")
	case lifecycle.StopRecorder:
		j.stopRecorder(ctx, s.End)
	case lifecycle.StartBuild:
		l.build = j.startBuild(ctx, s.End)
	case lifecycle.CollectBuild:
		l.result = j.collect(l.build, s.End)
	case lifecycle.CloseBuild:
		l.build.stop()
		j.composition.close()
	case lifecycle.WriteManifest:
		j.writeManifest(ctx)
	case lifecycle.ReportEnded:
		j.info.Status, j.info.Error = s.Outcome.Status, s.Outcome.Error
		j.log.Info("recording ended", "status", j.info.Status, "err", j.info.Error)
		j.notify("egress_ended")
	case lifecycle.KeepChunks:
		j.keepChunks(ctx)
	case lifecycle.DeleteChunks:
		j.deleteChunks(ctx)
	case lifecycle.Release:
		j.release(ctx)
	case lifecycle.HandOver:
		j.handOver(ctx, s.End)
	case lifecycle.Yield:
		j.yield(ctx, s.End)
	case lifecycle.Close:
		_ = j.store.Close()
	}
}
