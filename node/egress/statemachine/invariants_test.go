package statemachine

import (
	"slices"
	"testing"
	"time"
)

// once lists the actions that a job performs at most once, in the only order in which it may perform them.
var once = [...]Action{
	ReportStarted, Activate, LeaveRoom, ReportEnding, StopRecorder, StartBuild, CollectBuild, CloseBuild, WriteManifest, ReportEnded,
	KeepChunks, DeleteChunks, Release, Retry, HandOver, Suspend, Yield, Close,
}

// world is a State together with what an observer of its events and actions knows.
type world struct {
	State
	performed   [len(once)]bool
	superseded  bool
	announceDue bool
	seenActive  bool // by backends
	result      Result
}

func (w *world) did(actions ...Action) bool {
	return slices.ContainsFunc(actions, func(a Action) bool { return w.performed[slices.Index(once[:], a)] })
}

// launches returns a new recording and each kind of takeover.
func launches() []world {
	out := []world{{State: State{MaxDuration: time.Hour}}}
	for _, s := range []State{
		{},
		{Started: true, Origin: origin},
		{Started: true, Unannounced: true, Origin: origin},
		{Started: true, LaterFile: true},
		{Started: true, Unannounced: true, LaterFile: true},
	} {
		for _, s.End = range []time.Time{{}, left} {
			s.Takeover = true
			out = append(out, world{State: s, seenActive: s.Started && !s.Unannounced})
		}
	}
	return out
}

// events returns everything that can happen next.
func (w *world) events() []Event {
	out := []Event{{Kind: Superseded, At: now}}
	switch {
	case w.superseded:
	case !w.Phase.Waits():
		for bits := range 32 {
			out = append(out, Event{Kind: Proceed, Panicked: bits&1 != 0, ShuttingDown: bits&2 != 0, HasSuccessor: bits&4 != 0, Resumable: bits&8 != 0, MayRetry: bits&16 != 0, Result: w.result})
		}
	default:
		out = append(out, Event{Kind: OutputsChanged}, Event{Kind: RecordChanged}, Event{Kind: Tick, At: origin})
		if w.AwaitsAnnouncement() {
			out = append(out, Event{Kind: AnnounceDue})
		}
		if w.Origin.IsZero() {
			out = append(out, Event{Kind: MediaStarted, At: origin})
		}
		for _, r := range []Result{{}, {File: true}, {File: true, Empty: true}, {File: true, Err: errFull}} {
			out = append(out, Event{Kind: BuildEnded, Result: r})
		}
		for _, since := range []time.Time{{}, left} {
			out = append(out, Event{Kind: Tick, At: now, EmptySince: since})
			for _, why := range []Reason{ReasonStopped, ReasonRoom, ReasonShutdown, ReasonEncrypted, ReasonCodec, ReasonPanic, ReasonStorage} {
				out = append(out, Event{Kind: Stop, At: now, Reason: why, EmptySince: since})
			}
		}
	}
	return out
}

// apply takes one step, and returns the invariants that it violates.
func (w *world) apply(e Event) (violated []string) {
	require := func(invariant string, when, holds bool) {
		if when && !holds {
			violated = append(violated, invariant)
		}
	}
	before := w.State
	var actions []Action
	w.State, actions = w.Step(e)
	w.superseded, w.announceDue = e.Kind == Superseded, w.announceDue || e.Kind == AnnounceDue
	if before.Phase == Building && e.Kind == BuildEnded {
		w.result = e.Result
	}
	for n, a := range actions {
		is := func(set ...Action) bool { return slices.Contains(set, a) }
		require("nothing follows the closing of the storage", true, !w.did(Close, HandOver, Suspend, Yield))
		require("a superseded job only cleans up after itself", w.superseded && before.Phase != Launched, is(LeaveRoom, Yield, CloseBuild, Close))
		require("only a superseded job yields", is(Yield), w.superseded)
		require("no update precedes the announcement delay", is(ReportEnding) || is(ReportActive) && !w.seenActive, w.announceDue)
		require("ACTIVE is reported only between the first media and ENDING", is(ReportActive), w.Started && !w.did(ReportEnding))
		require("a recording with media is ACTIVE before ENDING", is(ReportEnding), w.seenActive == w.Started)
		require("the build has the last chunk", is(StartBuild), w.did(StopRecorder))
		require("the end follows ENDING and the build", is(ReportEnded), w.did(ReportEnding) && w.did(CollectBuild))
		require("a panic is an error", is(ReportEnded) && e.Panicked, w.Outcome.Error == string(ReasonPanic))
		require("a stored file is a success", is(ReportEnded) && w.Started && w.result == Result{File: true}, w.Outcome.succeeded())
		require("a failed build is reported only after its last attempt", is(ReportEnded) && w.result.Err != nil, !e.MayRetry)
		require("only a failed build is retried", is(Retry), e.MayRetry && w.result.Err != nil)
		require("a failed build is never a success", is(ReportEnded) && w.result.Err != nil, !w.Outcome.succeeded())
		require("exactly the successes have a manifest", is(ReportEnded), w.did(WriteManifest) == w.Outcome.succeeded())
		require("only the owner of the final record disposes of chunks", is(KeepChunks, DeleteChunks), w.did(ReportEnded) && n == 0)
		require("chunks are kept exactly if the build failed", is(KeepChunks, DeleteChunks), is(KeepChunks) == (w.result.Err != nil))
		require("a panic is not passed to another node", is(HandOver, Suspend, Release), !e.Panicked)
		require("a handover needs a shutdown and a successor", is(HandOver), w.Reason == ReasonShutdown && e.HasSuccessor)
		require("a resumable recording waits only without a successor", is(Suspend), w.Reason == ReasonShutdown && e.Resumable && !e.HasSuccessor)
		require("only an interrupted build is released", is(Release), e.ShuttingDown && w.result.Err != nil)
		if i := slices.Index(once[:], a); i >= 0 {
			require("actions happen once and in order", true, !slices.Contains(w.performed[i:], true))
			w.performed[i] = true
		}
		w.seenActive = w.seenActive || is(ReportActive)
	}
	awaited := [Done]Kind{Recording: Stop, Holding: AnnounceDue, Building: BuildEnded}[before.Phase]
	require("the phase never decreases", true, w.Phase >= before.Phase)
	require("every phase has an exit", e.Kind == awaited || e.Kind == Proceed || w.superseded, w.Phase > before.Phase)
	require("a pending announcement is awaited", w.Phase == Holding || w.Phase == Recording && w.Started && !w.seenActive, w.AwaitsAnnouncement())
	require("a waiting job defends its record", e.Kind == Tick || e.Kind == RecordChanged, slices.Contains(actions, Publish))
	require("a stopped job has a reason and an end time", w.Phase >= Stopped, w.Reason != "" && !w.End.IsZero())
	require("the first reason counts", before.Reason != "", w.Reason == before.Reason)
	require("the end time never moves", !before.End.IsZero(), w.End.Equal(before.End))
	require("only the first job sends egress_started", true, w.did(ReportStarted) != w.Takeover)
	done := w.Phase == Done
	require("a job frees what it holds", done, w.did(LeaveRoom) && w.did(StopRecorder, HandOver, Suspend, Yield) && w.did(Close, HandOver, Suspend, Yield) && w.did(StartBuild) == w.did(CloseBuild))
	require("an owner either ends the recording or passes it on", done && !w.superseded, w.did(KeepChunks, DeleteChunks) != w.did(HandOver, Suspend, Release, Retry))
	return violated
}

// The test applies every possible event in every reachable state, so the invariants hold for event sequences of any length.
func TestInvariants(t *testing.T) {
	seen, transitions := make(map[world]bool), 0
	var covered [len(once)]bool
	var visit func(w world, path []Kind)
	visit = func(w world, path []Kind) {
		if seen[w] = true; w.Phase == Done {
			for i, did := range w.performed {
				covered[i] = covered[i] || did
			}
			return
		}
		for _, e := range w.events() {
			next := w
			if violated := next.apply(e); violated != nil {
				t.Fatalf("violated: %q\nafter %q\nin %+v\nby %+v", violated, path, w.State, e)
			}
			if transitions++; !seen[next] {
				visit(next, append(path, e.Kind))
			}
		}
	}
	for _, w := range launches() {
		visit(w, nil)
	}
	if i := slices.Index(covered[:], false); i >= 0 {
		t.Errorf("no sequence of events leads to %q", once[i])
	}
	t.Logf("%d states, %d transitions", len(seen), transitions)
}
