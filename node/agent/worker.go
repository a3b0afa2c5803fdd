package agent

import (
	"context"
	"fmt"
	"maps"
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

// Conn is the connection to a worker. Its methods can be called from any goroutine.
type Conn interface {
	// Read returns the next message. It returns an error once the connection is closed.
	Read(ctx context.Context) (*livekit.WorkerMessage, error)
	// Write never blocks. A worker that falls too far behind in reading is disconnected.
	Write(m *livekit.ServerMessage)
	Close(code int, reason string)
}

// worker is a registered agent worker.
type worker struct {
	service    *Service
	conn       Conn
	apiKey     string // API key that signed the worker's token
	permission *livekit.ParticipantPermission
	gone       chan struct{} // closed when the worker disconnects

	// Service.mu guards the fields below.
	info        *meshpb.AgentWorker                             // the ID and name are immutable
	held        map[string]*jobplan.Held                        // running jobs, by job key
	answers     map[string]chan<- *livekit.AvailabilityResponse // pending offers, by job ID
	terminating map[string]time.Time                            // when termination was first requested, by job ID
	simulating  bool                                            // a job that the worker requested itself is being offered
}

// serve serves a worker until it disconnects. A panic closes this connection only.
func (s *Service) serve(c Conn, apiKey string) (err error) {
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

func (s *Service) converse(c Conn, apiKey string) error {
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

func (s *Service) register(c Conn, apiKey string, r *livekit.RegisterWorkerRequest) (*worker, error) {
	if max(len(r.AgentName), len(r.Deployment), len(r.GetNamespace()), len(r.Version)) > signal.MaxName {
		return nil, refusal(fmt.Sprintf("agent_name, deployment, namespace and version must be at most %d bytes each", signal.MaxName))
	}
	if livekit.JobType_name[int32(r.Type)] == "" {
		return nil, refusal(fmt.Sprintf("job type %d is not supported", r.Type))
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
		w.startSimulation(m.SimulateJob)
	case *livekit.WorkerMessage_CreateJobToken:
		w.conn.Write(&livekit.ServerMessage{Message: &livekit.ServerMessage_CreateJobToken{CreateJobToken: w.createJobToken(m.CreateJobToken)}})
	}
}
