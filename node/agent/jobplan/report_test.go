package jobplan

import (
	"testing"
	"time"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestReported(t *testing.T) {
	const pending, running, success, failed = livekit.JobStatus_JS_PENDING, livekit.JobStatus_JS_RUNNING, livekit.JobStatus_JS_SUCCESS, livekit.JobStatus_JS_FAILED
	run := func(id string, status livekit.JobStatus) *meshpb.AgentRun {
		return &meshpb.AgentRun{Job: &livekit.Job{Id: id, State: &livekit.JobState{Status: status}}}
	}
	for name, tt := range map[string]struct {
		before, after  *meshpb.AgentRun
		started, ended string
		status         livekit.JobStatus // status of the ended job
	}{
		"being assigned":              {after: run("AJ_1", pending)},
		"a worker was found":          {before: run("AJ_1", pending), after: run("AJ_1", running), started: "AJ_1"},
		"the agent has joined":        {before: run("AJ_1", running), after: run("AJ_1", running)},
		"done":                        {before: run("AJ_1", running), after: run("AJ_1", success), ended: "AJ_1", status: success},
		"failed":                      {before: run("AJ_1", running), after: run("AJ_1", failed), ended: "AJ_1", status: failed},
		"its dispatch was deleted":    {before: run("AJ_1", running), after: Stop(run("AJ_1", running)), ended: "AJ_1", status: success},
		"deleted after it was done":   {before: run("AJ_1", success), after: Stop(run("AJ_1", success))},
		"deleted before it began":     {before: run("AJ_1", pending), after: Stop(run("AJ_1", pending))},
		"another worker is asked":     {before: run("AJ_1", failed), after: run("AJ_2", pending)},
		"another worker took it over": {before: run("AJ_1", running), after: run("AJ_2", running), started: "AJ_2", ended: "AJ_1", status: failed},
		"its worker is back":          {before: run("AJ_1", failed), after: run("AJ_1", running)},
	} {
		begun, ended := Reported(tt.before, tt.after, time.Unix(1, 0))
		if begun.GetId() != tt.started || ended.GetId() != tt.ended || ended.GetState().GetStatus() != tt.status {
			t.Errorf("%s: %v started, %v ended", name, begun, ended)
		}
	}
}
