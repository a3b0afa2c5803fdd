package jobplan

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// contestTimeout is how long a worker's claim waits for the job's previous connection to close. Nodes notice a dead
// connection within 30 s, so one that stays open belongs to another worker.
const contestTimeout = time.Minute

// Held is a run that a worker has accepted, as seen by the worker's node.
type Held struct {
	Worker string // worker ID
	Node   string // the node that the worker is connected to
	Run    *meshpb.AgentRun
	// Status is JS_RUNNING until the worker reports how the job ended. Error is the error that it reports.
	Status livekit.JobStatus
	Error  string
	// Claimed is true if the worker started the job on an earlier connection and the stored entry does not refer to the
	// new connection yet.
	Claimed   bool
	ClaimedAt time.Time
	// Contested holds the result of the function Contested for a claimed run.
	Contested bool
	// Stored is the last entry that described this run, or nil if none has replicated yet.
	Stored *meshpb.AgentRun
}

// Outcome is the action that a worker's node must take for a run.
type Outcome struct {
	Write     *meshpb.AgentRun // new value of the stored entry; nil if it is up to date
	Terminate bool             // ask the worker to end the job
	Drop      bool             // stop tracking the run
}

// Contested reports whether a run is assigned to a connected worker other than the given one. entry may be nil.
func Contested(entry *meshpb.AgentRun, worker string, workers []Worker) bool {
	holder := entry.GetJob().GetState().GetWorkerId()
	return holder != worker && slices.ContainsFunc(workers, func(w Worker) bool { return w.Id == holder })
}

// Settle reconciles a held run with its stored entry. entry is nil if it has not replicated yet.
func Settle(h Held, entry *meshpb.AgentRun, now time.Time) Outcome {
	if entry == nil {
		return Outcome{}
	}
	if entry.Number < h.Run.Number { // once this run was stored, only a node that was paused or cut off writes that
		return Outcome{Write: h.Stored}
	}
	ended := h.Status == livekit.JobStatus_JS_SUCCESS || h.Status == livekit.JobStatus_JS_FAILED
	if entry.Number > h.Run.Number || entry.Job.Id != h.Run.Job.Id || entry.Stopped {
		return Outcome{Terminate: !ended, Drop: true}
	}
	status := entry.Job.State.Status
	over := status == livekit.JobStatus_JS_SUCCESS || status == livekit.JobStatus_JS_FAILED
	switch {
	case h.Contested:
		return Outcome{Drop: now.Sub(h.ClaimedAt) >= contestTimeout}
	// A worker also reports the end of a job that it was told to terminate. That must not prevent the restart.
	case ended && status == h.Status, ended && over && h.Claimed && entry.Job.State.WorkerId == h.Worker:
		return Outcome{Drop: true}
	case ended:
		run := proto.CloneOf(entry)
		End(run, h.Status, now)
		run.Job.State.Error = h.Error
		return Outcome{Write: run}
	case h.Claimed && (!over || entry.Deaths < maxDeaths):
		run := proto.CloneOf(entry)
		run.Owner = h.Node
		state := run.Job.State
		state.Status, state.WorkerId, state.EndedAt, state.UpdatedAt = livekit.JobStatus_JS_RUNNING, h.Worker, 0, now.UnixNano()
		return Outcome{Write: run}
	case over: // the agent left or never joined
		return Outcome{Terminate: true, Drop: true}
	}
	return Outcome{}
}
