package agent

import (
	"strings"
	"time"

	"maille/node/agent/jobplan"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// update records a job's status. The next pass writes it to the store.
func (w *worker) update(u *livekit.UpdateJobStatus) {
	if u.Status != livekit.JobStatus_JS_SUCCESS && u.Status != livekit.JobStatus_JS_FAILED {
		return
	}
	s := w.service
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, h := w.heldJob(u.JobId); h == nil { // the job ended while the worker was not connected
		w.claim([]string{u.JobId})
	}
	if _, h := w.heldJob(u.JobId); h != nil {
		h.Status, h.Error = u.Status, strings.ToValidUTF8(u.Error[:min(len(u.Error), maxError)], "")
	}
	s.schedulePass()
}

// heldJob returns the key and the worker's run of the given job, or nil. The caller must hold Service.mu.
func (w *worker) heldJob(job string) (string, *jobplan.Held) {
	for key, h := range w.held {
		if h.Run.Job.Id == job {
			return key, h
		}
	}
	return "", nil
}

// maxError limits the error message that a worker reports for a failed job, in bytes.
const maxError = 1024

// claim adopts jobs that the worker started on an earlier connection and is still running; see jobplan.Settle. Jobs that
// have since been reassigned, or that the worker could not have been offered, are terminated. The caller must hold
// Service.mu.
func (w *worker) claim(jobs []string) {
	s := w.service
	for _, job := range jobs[:min(len(jobs), maxJobs)] {
		found := s.runs.Find(job)
		if len(found) == 0 || !w.mayClaim(found[0].Value) || w.held[found[0].ID] == nil && len(w.held) >= maxJobs {
			w.sendTermination(job)
			continue
		}
		w.held[found[0].ID] = &jobplan.Held{
			Worker: w.info.Id, Node: s.deps.Cluster.Self(), Run: found[0].Value, Status: livekit.JobStatus_JS_RUNNING, Claimed: true, ClaimedAt: time.Now(),
		}
	}
	s.schedulePass()
}

func (w *worker) mayClaim(run *meshpb.AgentRun) bool {
	return validRun(run) && jobplan.Serves(w.info, run.Job) && w.service.deps.Config.Current().Scopes.Allows(w.apiKey, run.Job.Room.GetName())
}

// hold records that the worker is running a job. It returns false if the worker has disconnected.
func (w *worker) hold(key string, run *meshpb.AgentRun) bool {
	s := w.service
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.workers[w.info.Id] == nil {
		return false
	}
	if h := w.held[key]; h != nil {
		w.terminate(h.Run.Job.Id)
	}
	w.held[key] = &jobplan.Held{Worker: w.info.Id, Node: s.deps.Cluster.Self(), Run: run, Status: livekit.JobStatus_JS_RUNNING}
	return true
}

// A termination request is resent every terminateInterval until terminateTimeout expires. Workers ignore the request
// while they are starting the job's process, which can take up to 10 s.
const (
	terminateInterval = 5 * time.Second
	terminateTimeout  = 20 * time.Second
)

// terminate asks the worker to end a job. The caller must hold Service.mu.
func (w *worker) terminate(job string) {
	w.terminating[job] = time.Now()
	w.sendTermination(job)
}

// resendTerminations resends the termination requests that are due.
func (w *worker) resendTerminations(last, now time.Time) {
	for job, since := range w.terminating {
		if now.Sub(since)/terminateInterval > last.Sub(since)/terminateInterval {
			w.sendTermination(job)
		}
		if now.Sub(since) >= terminateTimeout {
			delete(w.terminating, job)
		}
	}
}

func (w *worker) sendTermination(job string) {
	w.conn.Write(&livekit.ServerMessage{Message: &livekit.ServerMessage_Termination{Termination: &livekit.JobTermination{JobId: job}}})
}
