package agent

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/agent/jobplan"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
	"maille/relay/fault"
)

const (
	// refusalBackoff is how long to wait before offering a job again to a worker that declined it.
	refusalBackoff = time.Minute
	// maxConcurrentOffers limits the number of jobs that one node is offering to workers at the same time. Further jobs
	// wait.
	maxConcurrentOffers = 64
	// offerTimeout limits an Offer call to another node. It must exceed availabilityTimeout, the time that the worker
	// has to respond.
	offerTimeout = availabilityTimeout + 2*time.Second
)

func (s *Service) startAssignment(step jobplan.Step) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.asked[step.Key]; ok || s.closed || len(s.asked) >= maxConcurrentOffers {
		return
	}
	s.asked[step.Key] = step.Ask[0].Id
	job := step.Run.Job
	unit := s.deps.Faults.Unit(fault.AgentJob, func(err error) {
		s.updateRun(step.Key, job.Id, func(run *meshpb.AgentRun) { jobplan.Fail(run, err.Error(), time.Now()) })
	}, "job", job.Id, "room", job.Room.GetName())
	unit.Go(&s.running, func() {
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.asked, step.Key)
		}()
		// The inner call fails the job while it still counts as being offered, so that no pass takes it for abandoned.
		_ = unit.Do(func() {
			// Offer the job only if its run was stored. Otherwise every pass would assign it again.
			if s.write(step.Key, step.Run) {
				s.offerInTurn(step)
				s.schedulePass()
			}
		})
	})
}

func (s *Service) offerInTurn(step jobplan.Step) {
	job := step.Run.Job
	for _, w := range step.Ask {
		s.mu.Lock()
		s.asked[step.Key] = w.Id
		s.mu.Unlock()
		a, err := s.offerTo(w.Node, &meshpb.AgentOffer{Worker: w.Id, Key: step.Key, Run: step.Run})
		log := s.deps.Log.With("job", job.Id, "agent_name", job.AgentName, "room", job.Room.GetName(), "worker", w.Id, "worker_node", w.Node)
		switch {
		case s.ctx.Err() != nil:
			s.stopAsking(step)
			return
		case a.GetAccepted():
			log.Info("agent job assigned")
			s.markAssigned(step, w, a)
			return
		case a.GetTerminate():
			log.Info("agent worker terminated the offered job")
			s.updateRun(step.Key, job.Id, func(run *meshpb.AgentRun) { jobplan.End(run, livekit.JobStatus_JS_SUCCESS, time.Now()) })
			return
		}
		log.Info("agent worker did not accept the job", "err", err)
		s.recordRefusal(step.Key, w.Id)
	}
	s.stopAsking(step)
}

// stopAsking lets another run start. A run whose asker disappears without calling it counts as a death of its node.
func (s *Service) stopAsking(step jobplan.Step) {
	s.updateRun(step.Key, step.Run.Job.Id, func(run *meshpb.AgentRun) { run.Asker = "" })
}

func (s *Service) offerTo(node string, o *meshpb.AgentOffer) (*meshpb.AgentAnswer, error) {
	ctx, cancel := context.WithTimeout(s.ctx, offerTimeout)
	defer cancel()
	if node == s.deps.Cluster.Self() {
		return s.Offer(ctx, o)
	}
	conn, err := s.deps.Conn(node)
	if err != nil {
		return nil, err
	}
	return meshrpc.NewAgentsClient(conn).Offer(ctx, o)
}

// markAssigned records which worker runs the job. If the worker has already reported that the job ended, that status is
// kept.
func (s *Service) markAssigned(step jobplan.Step, w jobplan.Worker, a *meshpb.AgentAnswer) {
	s.updateRun(step.Key, step.Run.Job.Id, func(run *meshpb.AgentRun) {
		if state := run.Job.State; state.Status == livekit.JobStatus_JS_PENDING {
			now := time.Now().UnixNano()
			run.Owner = a.Owner
			proto.Merge(state, &livekit.JobState{
				Status: livekit.JobStatus_JS_RUNNING, WorkerId: w.Id, ParticipantIdentity: a.Identity, StartedAt: now, UpdatedAt: now,
			})
		}
	})
}

func (s *Service) refusals(key string) (out []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for worker, at := range s.refused[key] {
		if time.Since(at) < refusalBackoff {
			out = append(out, worker)
		}
	}
	return out
}

// recordRefusal records that a worker declined a job, and prunes expired refusals.
func (s *Service) recordRefusal(key, worker string) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, workers := range s.refused {
		for worker, at := range workers {
			if now.Sub(at) >= refusalBackoff {
				delete(workers, worker)
			}
		}
		if len(workers) == 0 {
			delete(s.refused, key)
		}
	}
	if s.refused[key] == nil {
		s.refused[key] = make(map[string]time.Time)
	}
	s.refused[key][worker] = now
}
