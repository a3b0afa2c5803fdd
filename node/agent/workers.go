package agent

import (
	"bytes"
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/node/agent/plan"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Channel is the link channel on which nodes exchange their worker lists.
const Channel = "agents"

func (s *Service) localWorkers() (out []*meshpb.AgentWorker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.workers {
		info := proto.CloneOf(w.info)
		info.Jobs = uint32(len(w.held))
		info.Full = info.Full || len(w.held) >= maxJobs
		out = append(out, info)
	}
	slices.SortFunc(out, func(a, b *meshpb.AgentWorker) int { return cmp.Compare(a.Id, b.Id) })
	return out
}

// broadcastWorkers sends this node's worker list to all peers if it has changed.
func (s *Service) broadcastWorkers() {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(&meshpb.AgentWorkers{Workers: s.localWorkers()})
	if err != nil || bytes.Equal(b, s.lastBroadcast) {
		return
	}
	s.lastBroadcast = b
	for _, peer := range s.cfg.Mesh.Peers() {
		s.send(peer, b)
	}
}

// LinkUp sends the worker list to a peer whose link has just come up.
func (s *Service) LinkUp(peer string) {
	b, err := proto.Marshal(&meshpb.AgentWorkers{Workers: s.localWorkers()})
	if err == nil {
		s.send(peer, b)
	}
	s.Wake()
}

func (s *Service) send(peer string, b []byte) {
	if err := s.cfg.Mesh.Send(peer, Channel, b); err != nil {
		s.cfg.Log.Debug("failed to send agent worker list", "peer", peer, "err", err) // LinkUp resends the list
	}
}

func (s *Service) Receive(peer string, msg []byte) {
	m := new(meshpb.AgentWorkers)
	if err := proto.Unmarshal(msg, m); err != nil || len(m.Workers) > maxWorkers {
		s.cfg.Log.Warn("invalid agent worker list", "peer", peer, "workers", len(m.Workers), "err", err)
		return
	}
	s.mu.Lock()
	s.lists[peer] = m.Workers
	s.mu.Unlock()
	s.Wake()
}

// allWorkers lists the workers on this node and on all reachable peers.
func (s *Service) allWorkers() (out []plan.Worker) {
	own, linked := s.localWorkers(), s.cfg.Mesh.Peers()
	s.mu.Lock()
	defer s.mu.Unlock()
	asked := make(map[string]int)
	for _, worker := range s.asked {
		asked[worker]++
	}
	add := func(node string, list []*meshpb.AgentWorker) {
		for _, w := range list {
			out = append(out, plan.Worker{AgentWorker: w, Node: node, Asked: asked[w.Id]})
		}
	}
	add(s.cfg.Mesh.Self(), own)
	for _, node := range linked {
		add(node, s.lists[node])
	}
	return out
}

// syncJobs reconciles the jobs that local workers are running with the shared store.
func (s *Service) syncJobs(runs allRuns) {
	now := s.cfg.Now()
	write := make(map[string]*meshpb.AgentRun)
	s.mu.Lock()
	for _, w := range s.workers {
		w.resendTerminations(s.lastSync, now)
		for key, h := range w.held {
			o := plan.Settle(*h, runs.get(key), now)
			if o.Terminate {
				w.terminate(h.Run.Job.Id)
			}
			if o.Drop {
				delete(w.held, key)
			}
			if o.Write != nil {
				write[key], h.Claimed = o.Write, false
			}
		}
	}
	for _, list := range runs {
		for key, run := range list {
			w, state := s.workers[run.Job.State.WorkerId], run.Job.State
			if w != nil && w.held[key] == nil && state.Status == livekit.JobStatus_JS_RUNNING && !run.Stopped {
				// Two nodes assigned the job concurrently, and this run was terminated prematurely.
				run = proto.CloneOf(run)
				plan.End(run, livekit.JobStatus_JS_FAILED, now)
				write[key] = run
			}
		}
	}
	s.lastSync = now
	s.mu.Unlock()
	for key, run := range write {
		s.write(key, run)
	}
}
