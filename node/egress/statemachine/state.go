package statemachine

import (
	"cmp"
	"time"
)

// RejoinTimeout is how long a recording continues after its participants have left. Clients try to reconnect for 15 s.
const RejoinTimeout = 20 * time.Second

// Phase is how far a job has progressed. It never decreases.
type Phase int

// The phases of a job.
const (
	Launched  Phase = iota // the recorder is running, and nothing has been reported
	Recording              // media is recorded as it arrives
	Stopped                // the end time and the reason are known
	Holding                // the job has left the room, but it may be too early to report that
	Building               // the chunks are being joined, and the file stored
	Built                  // the build has succeeded or failed
	Reported               // the outcome is published, and the chunks still exist
	Done
)

// Waits reports whether the phase lasts until something happens. Otherwise, the next event is Proceed or Superseded.
func (p Phase) Waits() bool { return p == Recording || p == Holding || p == Building }

// State is the state of a job. The zero value is that of a new recording without a maximum duration.
type State struct {
	Phase Phase

	// These fields never change.
	Takeover    bool          // another job started the recording
	LaterFile   bool          // this job's file is not the recording's first
	MaxDuration time.Duration // of a file; 0 for no limit

	// A takeover initialises these fields from the recording's record.
	Started     bool      // media has been recorded, on any node
	Unannounced bool      // it has started, but backends still see EGRESS_STARTING
	Origin      time.Time // the start of this job's file, or zero
	End         time.Time // the end of the media, or zero

	Reason  Reason  // set from Stopped on, or by a takeover if it decides the outcome
	Outcome Outcome // set from Reported on

	newFile bool // backends have not been notified that this job's file has started
}

// AwaitsAnnouncement reports whether the job needs an AnnounceDue event.
func (s State) AwaitsAnnouncement() bool {
	return s.Phase == Holding || s.Phase == Recording && (s.Unannounced || s.newFile)
}

// Step returns the state after an event, and the actions to perform, in order. It ignores an event that has no meaning
// in the current phase.
func (s State) Step(e Event) (State, []Action) {
	switch {
	case e.Kind == Superseded:
		return s.supersede(e.At)
	case e.Kind == Proceed:
		return s.proceed(e)
	case s.Phase == Recording:
		return s.record(e)
	case s.Phase == Holding && e.Kind == AnnounceDue:
		return s.build()
	case s.Phase == Building && e.Kind == BuildEnded:
		return s.enter(Built, CollectBuild, CloseBuild)
	case s.Phase.Waits() && (e.Kind == Tick || e.Kind == RecordChanged):
		return s.stay(Publish)
	}
	return s.stay()
}

func (s State) stay(actions ...Action) (State, []Action) { return s, actions }

func (s State) enter(p Phase, actions ...Action) (State, []Action) {
	s.Phase = p
	return s, actions
}

func (s State) stop(why Reason, at time.Time, actions ...Action) (State, []Action) {
	s.Reason, s.End = why, at
	return s.enter(Stopped, actions...)
}

// supersede ends a job whose recording belongs to another node. Once the build has started, the chunks on the local disk
// are left to the node's periodic salvage.
func (s State) supersede(now time.Time) (State, []Action) {
	switch s.Phase {
	case Launched: // the next event is Superseded again
		return s.launch()
	case Recording:
		return s.stop(ReasonSuperseded, now)
	case Stopped:
		return s.enter(Done, LeaveRoom, Yield)
	case Holding:
		return s.enter(Done, Yield)
	case Building:
		return s.enter(Done, CloseBuild, Close)
	case Built, Reported:
		return s.enter(Done, Close)
	}
	return s.stay()
}

// proceed leaves a phase that waits for nothing.
func (s State) proceed(e Event) (State, []Action) {
	switch s.Phase {
	case Launched:
		return s.launch()
	case Stopped:
		if s.Reason == ReasonShutdown && e.HasSuccessor && !e.Panicked {
			return s.enter(Done, LeaveRoom, HandOver)
		}
		if s.Reason == ReasonShutdown && e.Resumable && !e.Panicked {
			return s.enter(Done, LeaveRoom, Suspend)
		}
		return s.enter(Holding, LeaveRoom, Publish)
	case Built:
		if e.Result.Err != nil && e.ShuttingDown && !e.Panicked { // a restart or another node builds the file
			return s.enter(Done, Release, Close)
		}
		if e.Result.Err != nil && e.MayRetry {
			return s.enter(Done, Retry, Close)
		}
		if s.Outcome = s.outcome(e); s.Outcome.succeeded() {
			return s.enter(Reported, WriteManifest, ReportEnded)
		}
		return s.enter(Reported, ReportEnded)
	case Reported:
		if e.Result.Err != nil {
			return s.enter(Done, KeepChunks, Close)
		}
		return s.enter(Done, DeleteChunks, Close)
	}
	return s.stay()
}

func (s State) launch() (State, []Action) {
	switch {
	case !s.Takeover:
		return s.enter(Recording, ReportStarted, Publish)
	case s.End.IsZero():
		return s.enter(Recording, Publish)
	}
	return s.stop(cmp.Or(s.Reason, ReasonFailed), s.End, Publish) // only the file is left to build
}

// record handles the events of the phase Recording.
func (s State) record(e Event) (State, []Action) {
	empty := !e.EmptySince.IsZero()
	switch e.Kind {
	case MediaStarted:
		s.Unannounced = s.Unannounced || !s.Started
		s.Started, s.Origin, s.newFile = true, e.At, true
		return s.stay(Activate)
	case AnnounceDue:
		if s.AwaitsAnnouncement() {
			s.Unannounced, s.newFile = false, false
			return s.stay(ReportActive)
		}
	case OutputsChanged:
		if s.Started && !s.Unannounced {
			return s.stay(ReportActive)
		}
	case RecordChanged:
		return s.stay(Publish)
	case Tick:
		switch {
		case empty && e.At.Sub(e.EmptySince) >= RejoinTimeout:
			return s.stop(ReasonEmpty, e.EmptySince, Publish)
		case s.MaxDuration > 0 && !s.Origin.IsZero() && e.At.Sub(s.Origin) >= s.MaxDuration:
			return s.stop(ReasonLimit, e.At, Publish)
		}
		return s.stay(Publish)
	case Stop:
		if empty {
			return s.stop(e.Reason, e.EmptySince)
		}
		return s.stop(e.Reason, e.At)
	}
	return s.stay()
}

// build reports the end of the media. Backends see EGRESS_ACTIVE first, however short the recording was.
func (s State) build() (State, []Action) {
	var actions []Action
	if s.Unannounced {
		s.Unannounced, actions = false, []Action{ReportActive}
	}
	return s.enter(Building, append(actions, ReportEnding, StopRecorder, Publish, StartBuild)...)
}
