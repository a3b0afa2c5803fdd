package jobplan

import (
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/backoff"
)

const (
	// assignTimeout is how long a node has to find a worker. Each worker has 10 s to respond.
	assignTimeout = 30 * time.Second
	// reconnectTimeout is how long a worker has to reconnect before its jobs are reassigned. Workers built on LiveKit's
	// SDKs retry immediately and again after 2 s.
	reconnectTimeout = 5 * time.Second
	// reportTimeout is how long a worker has to report a job's result after the agent has left. Workers built on some
	// SDKs never report it.
	reportTimeout = 10 * time.Second
	// joinTimeout is how long an agent has to join the room. It may need to load models first.
	joinTimeout = 2 * time.Minute
	// missingTimeout is how long an agent may be absent without a known reason. Its node may have failed, which other
	// nodes report after 15 s.
	missingTimeout = 30 * time.Second
	// leaveTimeout is how long an agent has to leave the room after its job has ended.
	leaveTimeout = 20 * time.Second

	// stableRunTime is how long a run must last to reset the failure count.
	stableRunTime = time.Minute

	// maxDeaths is how many nodes may die with a job before the job is presumed to be the cause.
	maxDeaths = 2
)

// restartBackoff delays the restart of a failed job. Removing an agent revokes the tokens issued in the same second, so
// even the first delay must be long enough for the next token to be valid.
var restartBackoff = backoff.Exponential{Initial: 2 * time.Second, Max: time.Minute}

// Sight is one node's view of a run.
type Sight struct {
	Run *meshpb.AgentRun
	// Asker is true if the node that is assigning the job is reachable and still looking for a worker.
	Asker bool
	// Worker is true if the worker is connected to some node.
	Worker bool
	// Agent is the participant that runs the job, or nil if it is not in the room.
	Agent *livekit.ParticipantInfo
	// Predecessor is the agent of a replaced run that has the same identity, or nil if none is in the room.
	Predecessor *livekit.ParticipantInfo
	// Since is how long the state above has been unchanged.
	Since time.Duration
	// Refused lists the workers that declined the job.
	Refused []string
}

// Verdict is the decision about what happens to a run next.
type Verdict int

const (
	// Runs means that the job is running or waiting to be assigned.
	Runs Verdict = iota
	// Ended means that the agent completed the job.
	Ended
	// Failed means that the run ended abnormally.
	Failed
	// Over means that the job will not be run again.
	Over
	// Again means that the job needs a new run now.
	Again
)

// Judge decides what happens next to a run whose job is due.
func Judge(s Sight, policy livekit.JobRestartPolicy) Verdict {
	status := s.Run.Job.State.GetStatus()
	switch {
	case evicted(s):
		return Failed
	case finished(s.Run, policy):
		return Over
	case status == livekit.JobStatus_JS_FAILED:
		if s.Since < restartBackoff.Delay(int(failures(s.Run))) {
			return Runs
		}
		return Again
	case s.Run.Stopped:
		if s.Since < restartBackoff.Initial {
			return Runs
		}
		return Again
	case status == livekit.JobStatus_JS_RUNNING:
		return judgeRunning(s)
	case s.Asker && s.Since < assignTimeout:
		return Runs
	case deaths(s) >= maxDeaths:
		return Failed
	}
	return Again
}

// finished reports whether a run has ended and will not be restarted.
func finished(run *meshpb.AgentRun, policy livekit.JobRestartPolicy) bool {
	status := run.Job.State.GetStatus()
	return status == livekit.JobStatus_JS_SUCCESS ||
		status == livekit.JobStatus_JS_FAILED && (policy == livekit.JobRestartPolicy_JRP_NEVER || run.Deaths >= maxDeaths)
}

// evicted reports whether the run's agent has lost its identity to its predecessor, which a node admits if it has not
// learned of the run yet. Workers report that as a success, possibly before the agent's departure is recorded.
func evicted(s Sight) bool {
	state, left := s.Run.Job.State, s.Run.Left
	return s.Predecessor != nil && state.GetAgentId() != "" && state.Status != livekit.JobStatus_JS_FAILED && !s.Run.Stopped &&
		(left == livekit.DisconnectReason_DUPLICATE_IDENTITY || left == livekit.DisconnectReason_UNKNOWN_REASON)
}

// deaths returns the number of nodes that died with a job, given that its current run is being given up. A node that
// shuts down removes itself from the run first.
func deaths(s Sight) uint32 {
	status := s.Run.GetJob().GetState().GetStatus()
	askerDied := status == livekit.JobStatus_JS_PENDING && s.Run.GetAsker() != "" && !s.Asker
	ownerDied := status == livekit.JobStatus_JS_RUNNING && s.Run.Owner != "" && !s.Worker
	if (askerDied || ownerDied) && !s.Run.Stopped {
		return s.Run.Deaths + 1
	}
	return s.Run.GetDeaths()
}

// failures returns the number of earlier failures that count towards the backoff after a failed run.
func failures(run *meshpb.AgentRun) uint32 {
	if s := run.Job.State; s.EndedAt-s.StartedAt >= int64(stableRunTime) {
		return 0
	}
	return run.Failures
}

func judgeRunning(s Sight) Verdict {
	verdict, after := Failed, joinTimeout
	switch left := s.Run.Left; {
	case s.Agent != nil:
		return Runs
	case !s.Worker:
		after = reconnectTimeout
	case left == livekit.DisconnectReason_CLIENT_INITIATED, left == livekit.DisconnectReason_PARTICIPANT_REMOVED,
		left == livekit.DisconnectReason_DUPLICATE_IDENTITY:
		verdict, after = Ended, reportTimeout
	case left != livekit.DisconnectReason_UNKNOWN_REASON:
		after = 0
	case s.Run.Job.State.AgentId != "": // the agent joined earlier
		after = missingTimeout
	}
	if s.Since < after {
		return Runs
	}
	return verdict
}

// updatedRun returns the run updated with the node's observations, or nil if the stored entry is already up to date.
func updatedRun(s Sight, verdict Verdict, now time.Time) *meshpb.AgentRun {
	newAgent := s.Agent != nil && !ended(s.Run) && s.Run.Job.State.AgentId != s.Agent.Sid
	if verdict != Ended && verdict != Failed && !newAgent {
		return nil
	}
	run := proto.CloneOf(s.Run)
	switch verdict {
	case Ended:
		End(run, livekit.JobStatus_JS_SUCCESS, now)
	case Failed:
		reason := ""
		if run.Deaths = deaths(s); run.Deaths >= maxDeaths {
			reason = "two nodes failed while they served this job, so it is not restarted; create a new dispatch to retry"
		}
		Fail(run, reason, now)
	default:
		run.Job.State.AgentId, run.Left = s.Agent.Sid, livekit.DisconnectReason_UNKNOWN_REASON
	}
	return run
}

// Fail marks a run as failed. reason is shown by ListDispatch.
func Fail(run *meshpb.AgentRun, reason string, now time.Time) {
	End(run, livekit.JobStatus_JS_FAILED, now)
	run.Job.State.Error = reason
}

func End(run *meshpb.AgentRun, status livekit.JobStatus, now time.Time) {
	s := run.Job.State
	s.Status, s.EndedAt, s.UpdatedAt = status, now.UnixNano(), now.UnixNano()
}
