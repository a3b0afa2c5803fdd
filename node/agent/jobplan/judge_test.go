package jobplan

import (
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestJudge(t *testing.T) {
	const (
		pending, running, success, failed = livekit.JobStatus_JS_PENDING, livekit.JobStatus_JS_RUNNING, livekit.JobStatus_JS_SUCCESS, livekit.JobStatus_JS_FAILED
		crashed                           = livekit.DisconnectReason_SIGNAL_CLOSE
		never                             = livekit.JobRestartPolicy_JRP_NEVER
	)
	agent := new(livekit.ParticipantInfo)
	for name, tt := range map[string]struct {
		status   livekit.JobStatus
		left     livekit.DisconnectReason
		joined   bool // the agent joined at some point
		failures uint32
		ran      time.Duration
		stopped  bool
		policy   livekit.JobRestartPolicy
		sight    Sight
		// after is the time until the verdict becomes want. Before that, the verdict must be Runs.
		after time.Duration
		want  Verdict
	}{
		"being assigned":                    {status: pending, sight: Sight{Asker: true}, after: assignTimeout, want: Again},
		"assigning node is gone":            {status: pending, want: Again},
		"agent in the room":                 {status: running, sight: Sight{Agent: agent}, after: time.Hour, want: Runs},
		"worker gone":                       {status: running, after: reconnectTimeout, want: Failed},
		"worker gone after its agent":       {status: running, left: livekit.DisconnectReason_CLIENT_INITIATED, joined: true, after: reconnectTimeout, want: Failed},
		"agent never comes":                 {status: running, sight: Sight{Worker: true}, after: joinTimeout, want: Failed},
		"agent finishes":                    {status: running, left: livekit.DisconnectReason_CLIENT_INITIATED, joined: true, sight: Sight{Worker: true}, after: reportTimeout, want: Ended},
		"agent removed":                     {status: running, left: livekit.DisconnectReason_PARTICIPANT_REMOVED, joined: true, sight: Sight{Worker: true}, after: reportTimeout, want: Ended},
		"agent crashes":                     {status: running, left: crashed, joined: true, sight: Sight{Worker: true}, want: Failed},
		"agent missing for unknown reasons": {status: running, joined: true, sight: Sight{Worker: true}, after: missingTimeout, want: Failed},
		"done":                              {status: success, after: time.Hour, want: Over},
		"failed":                            {status: failed, after: restartBackoff.Initial, want: Again},
		"failed again":                      {status: failed, failures: 2, after: 4 * restartBackoff.Initial, want: Again},
		"failed after a steady run":         {status: failed, failures: 2, ran: stableRunTime, after: restartBackoff.Initial, want: Again},
		"failed always":                     {status: failed, failures: 1000, after: restartBackoff.Max, want: Again},
		"failed, never restarted":           {status: failed, policy: never, after: time.Hour, want: Over},
		"never restarted, but not begun":    {status: pending, policy: never, want: Again},
		"stopped and due again":             {status: running, stopped: true, after: restartBackoff.Initial, want: Again},
		"stopped after it was done":         {status: success, stopped: true, want: Over},
	} {
		t.Run(name, func(t *testing.T) {
			state := &livekit.JobState{Status: tt.status, EndedAt: int64(tt.ran)}
			if tt.joined {
				state.AgentId = "PA_1"
			}
			tt.sight.Run = &meshpb.AgentRun{Job: &livekit.Job{State: state}, Left: tt.left, Failures: tt.failures, Stopped: tt.stopped}
			tt.sight.Since = tt.after
			if got := Judge(tt.sight, tt.policy); got != tt.want {
				t.Errorf("after %v: %v, want %v", tt.after, got, tt.want)
			}
			if tt.sight.Since--; tt.after > 0 && tt.want != Over && Judge(tt.sight, tt.policy) != Runs {
				t.Errorf("before %v: %v", tt.after, Judge(tt.sight, tt.policy))
			}
		})
	}
}

func TestAgentOf(t *testing.T) {
	run := func(job, sid string) *meshpb.AgentRun {
		return &meshpb.AgentRun{Job: &livekit.Job{Id: job, State: &livekit.JobState{ParticipantIdentity: "scribe", AgentId: sid}}}
	}
	old, now := run("AJ_1", "PA_1"), run("AJ_2", "PA_scribe")
	runs := map[string]*meshpb.AgentRun{"a": old, "b": now}
	participants := []*livekit.ParticipantInfo{activeParticipant("ann", livekit.ParticipantInfo_STANDARD, 0), activeParticipant("scribe", livekit.ParticipantInfo_AGENT, 0)}
	if a, b := AgentOf(old, runs, participants), AgentOf(now, runs, participants); a != nil || b != participants[1] {
		t.Errorf("the old run has %v, the new one %v", a, b)
	}
	if a := AgentOf(now, runs, participants[:1]); a != nil {
		t.Errorf("the agent is not in the room, but got %v", a)
	}
}

func TestSettle(t *testing.T) {
	const running, success, failed = livekit.JobStatus_JS_RUNNING, livekit.JobStatus_JS_SUCCESS, livekit.JobStatus_JS_FAILED
	run := func(number uint32, job string, status livekit.JobStatus) *meshpb.AgentRun {
		return &meshpb.AgentRun{Number: number, Job: &livekit.Job{Id: job, State: &livekit.JobState{Status: status, WorkerId: "old"}}}
	}
	held := func(status livekit.JobStatus, claimed bool) Held {
		return Held{Worker: "new", Run: run(2, "AJ_1", running), Status: status, Claimed: claimed}
	}
	for name, tt := range map[string]struct {
		held            Held
		entry           *meshpb.AgentRun
		terminate, drop bool
		write           livekit.JobStatus // 0 if no write is expected
		worker          string
	}{
		"entry not here yet":  {held: held(running, false)},
		"older entry":         {held: held(running, false), entry: run(1, "AJ_0", failed)},
		"still running":       {held: held(running, false), entry: run(2, "AJ_1", running)},
		"reassigned":          {held: held(running, false), entry: run(3, "AJ_2", running), terminate: true, drop: true},
		"assigned twice":      {held: held(running, false), entry: run(2, "AJ_2", running), terminate: true, drop: true},
		"over":                {held: held(running, false), entry: Stop(run(2, "AJ_1", running)), terminate: true, drop: true},
		"over, and ended":     {held: held(success, false), entry: Stop(run(2, "AJ_1", running)), drop: true},
		"worker says success": {held: held(success, false), entry: run(2, "AJ_1", running), write: success, worker: "old"},
		"success is recorded": {held: held(success, false), entry: run(2, "AJ_1", success), drop: true},
		"agent left":          {held: held(running, false), entry: run(2, "AJ_1", failed), terminate: true, drop: true},
		"ended while away":    {held: held(success, true), entry: run(2, "AJ_1", failed), write: success, worker: "old"},
		"answers a termination": {
			held:  Held{Worker: "old", Run: run(2, "AJ_1", failed), Status: success, Claimed: true},
			entry: run(2, "AJ_1", failed), drop: true,
		},
		"claimed": {held: held(running, true), entry: run(2, "AJ_1", failed), write: running, worker: "new"},
	} {
		t.Run(name, func(t *testing.T) {
			got := Settle(tt.held, tt.entry, time.Unix(1, 0))
			state := got.Write.GetJob().GetState()
			if got.Terminate != tt.terminate || got.Drop != tt.drop || state.GetStatus() != tt.write || state.GetWorkerId() != tt.worker {
				t.Errorf("%+v", got)
			}
		})
	}
}
