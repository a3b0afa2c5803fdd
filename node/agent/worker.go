package agent

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"maille/node/agent/jobplan"
	"maille/node/room/sid"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// registerTimeout is how long a worker has to register. It matches LiveKit's server.
	registerTimeout = 10 * time.Second
	// maxWorkers limits the number of workers per node, and maxJobs the number of jobs per worker. The worker runs each
	// job in a process or thread.
	maxWorkers = 1000
	maxJobs    = 1000
)

// conn is the connection to a worker. Its methods can be called from any goroutine.
type conn interface {
	// Read returns the next message. It returns an error once the connection is closed.
	Read(ctx context.Context) (*livekit.WorkerMessage, error)
	// Write never blocks. A worker that falls too far behind in reading is disconnected.
	Write(m *livekit.ServerMessage)
	Close(code int, reason string)
}

// worker is a registered agent worker.
type worker struct {
	service    *Service
	conn       conn
	apiKey     string // API key that signed the worker's token
	permission *livekit.ParticipantPermission
	gone       chan struct{} // closed when the worker disconnects

	// Service.mu guards the fields below.
	info        *meshpb.AgentWorker                             // the ID and name are immutable
	held        map[string]*jobplan.Held                        // running jobs, by job key
	answers     map[string]chan<- *livekit.AvailabilityResponse // pending offers, by job ID
	terminating map[string]time.Time                            // when termination was first requested, by job ID
}

// serve serves a worker until it disconnects. A panic closes this connection only.
func (s *Service) serve(c conn, apiKey string) (err error) {
	unit := s.deps.Faults.Unit(fault.AgentJob, func(err error) { c.Close(closeFailed, err.Error()) }, "api_key", apiKey)
	stop := context.AfterFunc(s.ctx, func() {
		_ = unit.Do(func() { c.Close(signal.CloseGoingAway, "the node is shutting down") })
	})
	defer stop()
	if failed := unit.Do(func() { err = s.converse(c, apiKey) }); failed != nil {
		return failed
	}
	return err
}

func (s *Service) converse(c conn, apiKey string) error {
	ctx, cancel := context.WithTimeout(context.Background(), registerTimeout)
	defer cancel()
	var r *livekit.RegisterWorkerRequest
	for r == nil {
		m, err := c.Read(ctx)
		if err != nil {
			return err
		}
		if r = m.GetRegister(); m.GetPing() != nil {
			c.Write(pong(m.GetPing(), time.Now()))
		}
	}
	w, err := s.register(c, apiKey, r)
	if err != nil {
		return err
	}
	defer s.unregister(w)
	for {
		m, err := c.Read(context.Background())
		if err != nil {
			return err
		}
		w.handle(m)
	}
}

func pong(p *livekit.WorkerPing, now time.Time) *livekit.ServerMessage {
	return &livekit.ServerMessage{Message: &livekit.ServerMessage_Pong{Pong: &livekit.WorkerPong{LastTimestamp: p.Timestamp, Timestamp: now.UnixMilli()}}}
}

// refusal is the error for a rejected registration. It is sent to the worker as the reason in the close frame.
type refusal string

func (r refusal) Error() string { return string(r) }

func (s *Service) register(c conn, apiKey string, r *livekit.RegisterWorkerRequest) (*worker, error) {
	if max(len(r.AgentName), len(r.Deployment), len(r.GetNamespace())) > signal.MaxName {
		return nil, refusal(fmt.Sprintf("agent_name, deployment and namespace must be at most %d bytes each", signal.MaxName))
	}
	if !s.deps.Keys.Has(apiKey) {
		return nil, refusal(revokedReason)
	}
	w := &worker{
		service: s, conn: c, apiKey: apiKey, permission: r.AllowedPermissions, gone: make(chan struct{}),
		held: make(map[string]*jobplan.Held), answers: make(map[string]chan<- *livekit.AvailabilityResponse), terminating: make(map[string]time.Time),
		info: &meshpb.AgentWorker{
			Id: sid.New("AW_"), AgentName: r.AgentName, Deployment: r.Deployment, Namespace: r.GetNamespace(), Type: r.Type,
			Scope: scopeName(s.deps.Config.Current().Scopes.OfKey(apiKey)),
		},
	}
	if w.permission == nil {
		w.permission = &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: true, CanPublishData: true, CanUpdateMetadata: true}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.workers) >= maxWorkers {
		return nil, refusal("this node has too many agent workers; connect to another one")
	}
	c.Write(&livekit.ServerMessage{Message: &livekit.ServerMessage_Register{Register: &livekit.RegisterWorkerResponse{WorkerId: w.info.Id, ServerInfo: s.serverInfo}}})
	s.deps.Log.Info("agent worker registered", "worker", w.info.Id, "agent_name", r.AgentName, "type", r.Type, "version", r.Version)
	s.workers[w.info.Id] = w // last, because a panic above would skip unregister
	s.schedulePass()
	return w, nil
}

func (s *Service) unregister(w *worker) {
	close(w.gone)
	s.mu.Lock()
	delete(s.workers, w.info.Id)
	held := maps.Clone(w.held)
	s.mu.Unlock()
	for key, h := range held {
		s.updateRun(key, h.Run.Job.Id, func(run *meshpb.AgentRun) {
			if run.Job.State.WorkerId == w.info.Id {
				run.Owner = ""
			}
		})
	}
	s.deps.Log.Info("agent worker disconnected", "worker", w.info.Id, "agent_name", w.info.AgentName, "jobs", len(held))
	s.schedulePass()
}

func (w *worker) handle(m *livekit.WorkerMessage) {
	s := w.service
	switch m := m.GetMessage().(type) {
	case *livekit.WorkerMessage_Ping:
		w.conn.Write(pong(m.Ping, time.Now()))
	case *livekit.WorkerMessage_Availability:
		s.mu.Lock()
		defer s.mu.Unlock()
		if answer := w.answers[m.Availability.JobId]; answer != nil {
			answer <- m.Availability
			delete(w.answers, m.Availability.JobId)
		}
	case *livekit.WorkerMessage_UpdateWorker:
		s.mu.Lock()
		defer s.mu.Unlock()
		if w.info.Load = 1; m.UpdateWorker.Load < 1 { // the load may be Inf or NaN
			w.info.Load = max(m.UpdateWorker.Load, 0)
		}
		if m.UpdateWorker.Status != nil {
			w.info.Full = *m.UpdateWorker.Status == livekit.WorkerStatus_WS_FULL
		}
	case *livekit.WorkerMessage_UpdateJob:
		w.update(m.UpdateJob)
	case *livekit.WorkerMessage_MigrateJob:
		s.mu.Lock()
		defer s.mu.Unlock()
		w.claim(m.MigrateJob.JobIds)
	case *livekit.WorkerMessage_SimulateJob:
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(w.answers) < maxJobs && m.SimulateJob.GetRoom().GetName() != "" {
			s.deps.Faults.Unit(fault.AgentJob, nil, "worker", w.info.Id).Go(&s.running, func() { w.simulate(m.SimulateJob) })
		}
	}
}

// update records a job's status. The next pass writes it to the store.
func (w *worker) update(u *livekit.UpdateJobStatus) {
	if u.Status != livekit.JobStatus_JS_SUCCESS && u.Status != livekit.JobStatus_JS_FAILED {
		return
	}
	s := w.service
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.heldJob(u.JobId) == nil { // the job ended while the worker was not connected
		w.claim([]string{u.JobId})
	}
	if h := w.heldJob(u.JobId); h != nil {
		h.Status, h.Error = u.Status, strings.ToValidUTF8(u.Error[:min(len(u.Error), maxError)], "")
	}
	s.schedulePass()
}

// heldJob returns the worker's run of the given job, or nil. The caller must hold Service.mu.
func (w *worker) heldJob(job string) *jobplan.Held {
	for _, h := range w.held {
		if h.Run.Job.Id == job {
			return h
		}
	}
	return nil
}

// maxError limits the error message that a worker reports for a failed job, in bytes.
const maxError = 1024

// claim adopts jobs that the worker started on an earlier connection and is still running. Jobs that have since been
// reassigned are terminated. The caller must hold Service.mu.
func (w *worker) claim(jobs []string) {
	for _, job := range jobs[:min(len(jobs), maxJobs)] {
		found := w.service.runs.Find(job)
		if len(found) == 0 || !validRun(found[0].Value) || !w.service.deps.Config.Current().Scopes.Allows(w.apiKey, found[0].Value.Job.Room.GetName()) {
			w.sendTermination(job)
			continue
		}
		w.held[found[0].ID] = &jobplan.Held{Worker: w.info.Id, Node: w.service.deps.Cluster.Self(), Run: found[0].Value, Status: livekit.JobStatus_JS_RUNNING, Claimed: true}
	}
	w.service.schedulePass()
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
