// Package jobplan decides which agent jobs a room needs and which workers each job is offered to. It does no I/O: the
// time and new IDs are passed in as arguments.
package jobplan

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Room is one node's view of a room and its jobs.
type Room struct {
	Record *meshpb.Room
	Info   *livekit.Room // the room as described to workers
	Scope  string        // the name of the room's scope, or ""
	// Configured holds the result of Configured(Record). Dispatches lists the dispatches that backends created or
	// deleted.
	Configured   []*livekit.AgentDispatch
	Dispatches   []*livekit.AgentDispatch
	Participants []*livekit.ParticipantInfo
	Runs         map[string]Sight // by Job.Key
	// Workers lists the workers on all nodes. Steps increments Asked on each job's first candidate, so that the next
	// job goes to a different worker.
	Workers []Worker
	Now     time.Time
	NewID   func(prefix string) string
}

// Step is an action that the node must take now: remove an agent from the room, or write a run.
type Step struct {
	Remove string // identity of the agent to remove
	// Run is written to the stored entry named Key. The job is then offered to each worker in Ask in turn. Ask may be
	// empty.
	Key string
	Run *meshpb.AgentRun
	Ask []Worker
}

// Steps returns the actions that node self must take in the room. Only one node per room calls it.
func Steps(r Room, self string) (out []Step) {
	due := make(map[string]bool)
	for _, job := range Due(r) {
		due[job.Key] = true
		s := r.Runs[job.Key]
		step, verdict := Step{Key: job.Key}, Again
		if s.Run != nil {
			verdict = Judge(s, job.Dispatch.RestartPolicy)
		}
		if verdict == Again {
			if step.Ask = Candidates(job, r.Workers, s.Refused); len(step.Ask) == 0 {
				continue
			}
			if old := cmp.Or(s.Agent, s.Predecessor); old != nil { // the next agent may get the same identity
				step = Step{Remove: old.Identity}
			} else {
				step.Run = next(r, job, s.Run, self)
				step.Run.Deaths = deaths(s)
				r.Workers[slices.IndexFunc(r.Workers, func(w Worker) bool { return w.Id == step.Ask[0].Id })].Asked++
			}
		} else if step.Run = updatedRun(s, verdict, r.Now); step.Run == nil {
			continue
		}
		out = append(out, step)
	}
	for key, s := range r.Runs {
		if due[key] {
			continue
		}
		if !s.Run.Stopped {
			out = append(out, Step{Key: key, Run: Stop(s.Run)})
		} else if s.Agent != nil && s.Since >= leaveTimeout {
			out = append(out, Step{Remove: s.Agent.Identity})
		}
	}
	return out
}

// Stop returns a copy of run that is marked as stopped because its job is no longer needed. The status is kept, because
// a participant who appeared to have left can return, in which case an unfinished job is restarted.
func Stop(run *meshpb.AgentRun) *meshpb.AgentRun {
	run = proto.CloneOf(run)
	run.Stopped = true
	return run
}

// next returns the run that follows last, which may be nil.
func next(r Room, job Job, last *meshpb.AgentRun, self string) *meshpb.AgentRun {
	run := &meshpb.AgentRun{Number: last.GetNumber() + 1, Asker: self, Job: &livekit.Job{
		Id: r.NewID("AJ_"), Type: job.Type, Room: r.Info, Participant: job.Participant, DispatchId: job.Dispatch.Id,
		AgentName: job.Dispatch.AgentName, Metadata: job.Dispatch.Metadata, Deployment: job.Dispatch.Deployment, Attributes: job.Dispatch.Attributes,
		Namespace: job.Namespace, State: &livekit.JobState{UpdatedAt: r.Now.UnixNano()},
	}}
	if last.GetJob().GetState().GetStatus() == livekit.JobStatus_JS_FAILED {
		run.Failures = failures(last) + 1
	}
	return run
}
