package statemachine

import (
	"errors"
	"slices"
	"testing"
	"time"

	"maille/proto/livekit"
	"maille/relay/fault"
)

var (
	origin  = time.Unix(1000, 0)
	now     = origin.Add(time.Hour)
	left    = now.Add(-RejoinTimeout)
	errFull = errors.New("the bucket is full")
)

func TestWhenRecordingStops(t *testing.T) {
	limited := State{MaxDuration: time.Hour, Origin: origin}
	for _, tc := range []struct {
		name   string
		state  State
		event  Event
		reason Reason
		end    time.Time
	}{
		{name: "no limit", state: State{Origin: origin}, event: Event{Kind: Tick, At: now}},
		{name: "no media yet", state: State{MaxDuration: time.Hour}, event: Event{Kind: Tick, At: now}},
		{name: "just before both timeouts", state: limited, event: Event{Kind: Tick, At: now.Add(-1), EmptySince: left}},
		{"at the limit", limited, Event{Kind: Tick, At: now}, ReasonLimit, now},
		{"nobody has rejoined", limited, Event{Kind: Tick, At: now, EmptySince: left}, ReasonEmpty, left},
		{"stopped", limited, Event{Kind: Stop, At: now, Reason: ReasonStopped}, ReasonStopped, now},
		{"stopped in an empty room", limited, Event{Kind: Stop, At: now, Reason: ReasonRoom, EmptySince: left}, ReasonRoom, left},
		{"superseded", limited, Event{Kind: Superseded, At: now}, ReasonSuperseded, now},
	} {
		tc.state.Phase = Recording
		if got, _ := tc.state.Step(tc.event); got.Reason != tc.reason || !got.End.Equal(tc.end) {
			t.Errorf("%s: %q at %v", tc.name, got.Reason, got.End)
		}
	}
}

// A second file is announced, but backends never see the recording return to EGRESS_STARTING.
func TestSecondFile(t *testing.T) {
	s, _ := State{Phase: Recording, Takeover: true, LaterFile: true, Started: true}.Step(Event{Kind: MediaStarted, At: now})
	after, actions := s.Step(Event{Kind: AnnounceDue})
	if s.Unannounced || !slices.Equal(actions, []Action{ReportActive}) || after.AwaitsAnnouncement() {
		t.Errorf("%+v, then %v and %+v", s, actions, after)
	}
}

func TestOutcomes(t *testing.T) {
	const complete, failed, aborted = livekit.EgressStatus_EGRESS_COMPLETE, livekit.EgressStatus_EGRESS_FAILED, livekit.EgressStatus_EGRESS_ABORTED
	empty := Result{Empty: true, WhyEmpty: "muted"}
	for _, tc := range []struct {
		state  State
		result Result
		want   Outcome
	}{
		{State{Started: true}, Result{WhyEmpty: "muted"}, Outcome{complete, ""}},
		{State{Started: true}, Result{Incomplete: "no end tag"}, Outcome{complete, "no end tag"}},
		{State{}, empty, Outcome{aborted, "muted"}},
		{State{Started: true}, empty, Outcome{aborted, "muted"}},
		{State{Started: true, LaterFile: true}, empty, Outcome{complete, ""}},
		{State{Started: true, Reason: ReasonLimit}, Result{}, Outcome{livekit.EgressStatus_EGRESS_LIMIT_REACHED, ""}},
		{State{Started: true, Reason: ReasonLimit}, Result{Err: errFull}, Outcome{failed, errFull.Error()}},
		{State{Started: true, Reason: ReasonStorage}, Result{}, Outcome{failed, string(ReasonStorage)}},
		{State{Started: true, Reason: ReasonStorage}, Result{File: true}, Outcome{complete, string(ReasonStorage)}},
		{State{Reason: ReasonEncrypted}, empty, Outcome{failed, string(ReasonEncrypted)}},
		{State{Reason: ReasonCodec}, empty, Outcome{failed, string(ReasonCodec)}},
		{State{Started: true}, Result{Err: fault.ErrPanic}, Outcome{failed, string(ReasonPanic)}},
	} {
		tc.state.Phase = Built
		if got, _ := tc.state.Step(Event{Kind: Proceed, Result: tc.result}); got.Outcome != tc.want {
			t.Errorf("%+v with %+v: got %v, want %v", tc.state, tc.result, got.Outcome, tc.want)
		}
	}
}
