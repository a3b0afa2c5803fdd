package agent

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/agent/jobplan"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// channelName is the link channel on which nodes exchange their worker lists.
	channelName = "agents"
	// listKey is the only key used on the channel, because each worker list replaces the previous one.
	listKey = "workers"
)

func (s *Service) localWorkers() (out []*meshpb.AgentWorker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.workers {
		info := proto.CloneOf(w.info)
		info.Jobs = uint32(len(w.held))
		info.Full = info.Full || len(w.held) >= maxJobs || !s.deps.Keys.Has(w.apiKey)
		out = append(out, info)
	}
	slices.SortFunc(out, func(a, b *meshpb.AgentWorker) int { return cmp.Compare(a.Id, b.Id) })
	return out
}

// broadcastWorkers sends this node's worker list to all peers if it has changed.
func (s *Service) broadcastWorkers() {
	b, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte{}, &meshpb.AgentWorkers{Workers: s.localWorkers()})
	if err == nil && !bytes.Equal(b, s.encodeWorkers("", listKey)) {
		s.mu.Lock()
		s.announced = b
		s.mu.Unlock()
		s.channel.Broadcast(listKey)
	}
}

func (s *Service) queueWorkers(peer string) { s.channel.Queue(peer, listKey) }

// encodeWorkers returns this node's encoded worker list. An empty list is a non-nil empty slice, because the channel
// does not send nil.
func (s *Service) encodeWorkers(_, _ string) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.announced
}

func (s *Service) receiveWorkers(peer string, msg []byte) {
	m := new(meshpb.AgentWorkers)
	if err := proto.Unmarshal(msg, m); err != nil || len(m.Workers) > maxWorkers {
		s.deps.Log.Warn("invalid agent worker list", "peer", peer, "workers", len(m.Workers), "err", err)
		return
	}
	s.mu.Lock()
	s.lists[peer] = m.Workers
	s.mu.Unlock()
	s.schedulePass()
}

// allWorkers lists the workers of all live nodes.
func (s *Service) allWorkers() (out []jobplan.Worker) {
	c, own, asked := s.deps.Cluster, s.localWorkers(), make(map[string]int)
	s.mu.Lock()
	lists := maps.Clone(s.lists)
	for _, worker := range s.asked {
		asked[worker]++
	}
	s.mu.Unlock()
	lists[c.Self()] = own
	for node, list := range lists {
		if !c.Health(node).Alive() {
			continue
		}
		unlinked := !c.Health(node).Linked()
		for _, w := range list {
			out = append(out, jobplan.Worker{AgentWorker: w, Node: node, Unlinked: unlinked, Asked: asked[w.Id]})
		}
	}
	return out
}

// syncJobs reconciles the jobs that local workers are running with the store.
func (s *Service) syncJobs(runs allRuns, workers []jobplan.Worker) {
	for key, run := range s.settleJobs(runs, workers) {
		s.write(key, run)
	}
}

// settleJobs updates the local workers, and returns the runs that must be written, by job key.
func (s *Service) settleJobs(runs allRuns, workers []jobplan.Worker) map[string]*meshpb.AgentRun {
	now := time.Now()
	write := make(map[string]*meshpb.AgentRun)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.workers {
		w.resendTerminations(s.lastSync, now)
		for key, h := range w.held {
			entry := runs.get(key)
			if entry.GetJob().GetId() == h.Run.Job.Id {
				h.Stored = entry
			}
			h.Contested = h.Claimed && jobplan.Contested(entry, w.info.Id, workers)
			o := jobplan.Settle(*h, entry, now)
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
				jobplan.End(run, livekit.JobStatus_JS_FAILED, now)
				write[key] = run
			}
		}
	}
	s.lastSync = now
	return write
}
