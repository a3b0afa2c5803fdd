package agent

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/agent/plan"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// refusedFor is how long a worker that declined a job is not asked for it again.
	refusedFor = time.Minute
	// maxAsked bounds the jobs for which one node looks for workers at a time. The others wait.
	maxAsked = 64
	// offerTimeout bounds a call of Offer on another node. The worker has answerWithin.
	offerTimeout = answerWithin + 2*time.Second
)

func (s *Service) ask(step plan.Step) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.asked[step.Key]; ok || s.closed || len(s.asked) >= maxAsked {
		return
	}
	s.asked[step.Key] = step.Ask[0].Id
	s.running.Go(func() {
		s.write(step.Key, step.Run)
		s.askAll(step)
		s.mu.Lock()
		delete(s.asked, step.Key)
		s.mu.Unlock()
		s.Wake()
	})
}

func (s *Service) askAll(step plan.Step) {
	job := step.Run.Job
	for _, w := range step.Ask {
		s.mu.Lock()
		s.asked[step.Key] = w.Id
		s.mu.Unlock()
		a, err := s.offerTo(w.Node, &meshpb.AgentOffer{Worker: w.Id, Key: step.Key, Run: step.Run})
		log := s.cfg.Log.With("job", job.Id, "agent_name", job.AgentName, "room", job.Room.GetName(), "worker", w.Id, "worker_node", w.Node)
		switch {
		case s.ctx.Err() != nil:
			return
		case a.GetAccepted():
			log.Info("agent job assigned")
			s.assigned(step, w, a.Identity)
			return
		case a.GetTerminate():
			log.Info("worker ended a job that it was offered")
			s.change(step.Key, job.Id, func(run *meshpb.AgentRun) { plan.End(run, livekit.JobStatus_JS_SUCCESS, s.cfg.Now()) })
			return
		}
		log.Info("worker does not take a job", "err", err)
		s.refuse(step.Key, w.Id)
	}
	s.change(step.Key, job.Id, func(run *meshpb.AgentRun) { run.Asker = "" })
}

func (s *Service) offerTo(node string, o *meshpb.AgentOffer) (*meshpb.AgentAnswer, error) {
	ctx, cancel := context.WithTimeout(s.ctx, offerTimeout)
	defer cancel()
	if node == s.cfg.Mesh.Self() {
		return s.Offer(ctx, o)
	}
	return s.cfg.Mesh.Offer(ctx, node, o)
}

// assigned records who does the job. If the worker has said meanwhile how it ended, that stays.
func (s *Service) assigned(step plan.Step, w plan.Worker, identity string) {
	s.change(step.Key, step.Run.Job.Id, func(run *meshpb.AgentRun) {
		if state := run.Job.State; state.Status == livekit.JobStatus_JS_PENDING {
			now := s.cfg.Now().UnixNano()
			proto.Merge(state, &livekit.JobState{
				Status: livekit.JobStatus_JS_RUNNING, WorkerId: w.Id, ParticipantIdentity: identity, StartedAt: now, UpdatedAt: now,
			})
		}
	})
}

func (s *Service) refusals(key string) (out []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for worker, at := range s.refused[key] {
		if s.cfg.Now().Sub(at) < refusedFor {
			out = append(out, worker)
		}
	}
	return out
}

// refuse notes that a worker declined a job, and forgets what is too old.
func (s *Service) refuse(key, worker string) {
	now := s.cfg.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, workers := range s.refused {
		for worker, at := range workers {
			if now.Sub(at) >= refusedFor {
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
