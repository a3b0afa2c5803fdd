package jobplan

import (
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Reported returns the job that started and the job that ended when a run's entry changes from before to after. before
// may be nil, and so may either result.
func Reported(before, after *meshpb.AgentRun, now time.Time) (started, ended *livekit.Job) {
	same := before != nil && before.Job.Id == after.Job.Id
	if runs(after) && (!same || before.Job.State.Status == livekit.JobStatus_JS_PENDING) {
		started = proto.CloneOf(after.Job)
	}
	if !runs(before) || same && runs(after) {
		return started, nil
	}
	last, status := after, livekit.JobStatus_JS_SUCCESS
	if !same { // the job was reassigned to another worker
		last, status = before, livekit.JobStatus_JS_FAILED
	}
	last = proto.CloneOf(last)
	if last.Job.State.Status == livekit.JobStatus_JS_RUNNING {
		End(last, status, now)
	}
	return started, last.Job
}

func runs(run *meshpb.AgentRun) bool {
	return run != nil && !run.Stopped && run.Job.State.Status == livekit.JobStatus_JS_RUNNING
}
