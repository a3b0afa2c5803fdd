package jobplan

import (
	"fmt"
	"slices"
	"strings"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// AttemptAttribute names an agent's run, as on LiveKit's server. The identity cannot, because a worker may give the same
// one to the agents of several runs.
const AttemptAttribute = "lk.agent.job_attempt"

// Attempt returns the value of AttemptAttribute for a run.
func Attempt(job string, number uint32) string { return fmt.Sprint(job, ":", number) }

// jobOf returns the ID of an agent's job. It is "" if a node of v1.4.0 or earlier issued the agent's token, or if a
// refreshed token had no space for the attributes.
func jobOf(p *livekit.ParticipantInfo) string {
	job, _, _ := strings.Cut(p.Attributes[AttemptAttribute], ":")
	return job
}

func hasIdentity(run *meshpb.AgentRun, p *livekit.ParticipantInfo) bool {
	return p.Kind == livekit.ParticipantInfo_AGENT && p.Identity == run.Job.State.ParticipantIdentity
}

// Matches reports whether a participant can be a run's agent.
func Matches(run *meshpb.AgentRun, p *livekit.ParticipantInfo) bool {
	return hasIdentity(run, p) && (jobOf(p) == "" || jobOf(p) == run.Job.Id)
}

// AgentOf returns the participant that executes a run, or nil. A participant that does not name its job belongs to the run
// that has recorded its SID.
func AgentOf(run *meshpb.AgentRun, runs map[string]*meshpb.AgentRun, participants []*livekit.ParticipantInfo) *livekit.ParticipantInfo {
	for _, p := range participants {
		if !Matches(run, p) {
			continue
		}
		if jobOf(p) == "" {
			for _, other := range runs {
				if other.Job.Id != run.Job.Id && other.Job.State.AgentId == p.Sid {
					return nil
				}
			}
		}
		return p
	}
	return nil
}

// Predecessor returns the participant that has a run's identity although its own run has been replaced, or nil. Of several
// runs with that identity, only the latest has a predecessor.
func Predecessor(run *meshpb.AgentRun, runs map[string]*meshpb.AgentRun, participants []*livekit.ParticipantInfo) *livekit.ParticipantInfo {
	for _, p := range participants {
		if !hasIdentity(run, p) || Matches(run, p) {
			continue
		}
		for _, other := range runs {
			if other.Job.Id == jobOf(p) || hasIdentity(other, p) && other.Job.State.StartedAt > run.Job.State.StartedAt {
				return nil
			}
		}
		return p
	}
	return nil
}

func ended(run *meshpb.AgentRun) bool {
	status := run.GetJob().GetState().GetStatus()
	return run.GetStopped() || status == livekit.JobStatus_JS_SUCCESS || status == livekit.JobStatus_JS_FAILED
}

// Late reports whether the run with the given number has already ended. If entry is nil or describes an earlier run,
// this run's entry has not replicated yet, and Late returns false.
func Late(entry *meshpb.AgentRun, number uint32) bool {
	return entry.GetNumber() > number || entry.GetNumber() == number && ended(entry)
}

// Replaced reports whether the agent of the run with the given number has a successor: a later run of its job, or, once
// its run has ended or expired, any running job with its identity. others returns the room's other runs.
func Replaced(entry *meshpb.AgentRun, number uint32, identity string, others func() []*meshpb.AgentRun) bool {
	if entry.GetNumber() > number {
		return true
	}
	return (entry == nil || Late(entry, number)) && slices.ContainsFunc(others(), func(other *meshpb.AgentRun) bool {
		return runs(other) && other.Job.State.ParticipantIdentity == identity
	})
}
