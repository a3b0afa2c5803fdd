package jobplan

import (
	"cmp"
	"slices"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Worker is an agent worker that is connected to a node.
type Worker struct {
	*meshpb.AgentWorker
	Node string
	// Unlinked is true if Node is alive but has no link to this node. The worker keeps its jobs and gets no new ones.
	Unlinked bool
	// Asked is the number of pending offers to the worker, which its node does not count as jobs yet.
	Asked int
}

// loadStep is the granularity at which loads are compared. Workers measure their load over one or two seconds, so it
// fluctuates by a few percent.
const loadStep = 0.1

// Candidates returns the workers that can run a job, in the order in which it is offered to them: least loaded first.
// refused lists the IDs of workers that declined the job.
func Candidates(job Job, workers []Worker, refused []string) (out []Worker) {
	for _, w := range workers {
		if job.fits(w) && !w.Full && !w.Unlinked && !slices.Contains(refused, w.Id) {
			out = append(out, w)
		}
	}
	slices.SortFunc(out, func(a, b Worker) int {
		return cmp.Or(
			cmp.Compare(int(a.Load/loadStep), int(b.Load/loadStep)),
			cmp.Compare(int(a.Jobs)+a.Asked, int(b.Jobs)+b.Asked),
			cmp.Compare(a.Id, b.Id),
		)
	})
	return out
}

// namespace returns the worker's namespace, or "" for the default one, which some SDKs name.
func (w Worker) namespace() string {
	if w.Namespace == "default" {
		return ""
	}
	return w.Namespace
}

// Serves reports whether a worker has registered for jobs like the given one.
func Serves(w *meshpb.AgentWorker, job *livekit.Job) bool {
	return w.Type == job.Type && w.AgentName == job.AgentName && w.Deployment == job.Deployment
}

// fits reports whether a worker matches the job's scope, namespace and dispatch. A dispatch without a deployment matches
// only workers without a deployment.
func (j Job) fits(w Worker) bool {
	return (w.Scope == "" || w.Scope == j.Scope) && w.namespace() == j.Namespace &&
		w.Type == j.Type && w.AgentName == j.Dispatch.AgentName && w.Deployment == j.Dispatch.Deployment
}
