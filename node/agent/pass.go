package agent

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/agent/jobplan"
	"maille/node/cluster"
	"maille/node/room"
	"maille/node/room/sid"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// observation is the last observed state of a run and the time when that state was first seen.
type observation struct {
	state string
	since time.Time
}

// orphanTimeout is how long a room must be unknown before its dispatches and jobs are ended. A new leader may not yet
// have applied the log entry that created the room.
const orphanTimeout = 3 * time.Second

// assignerDelay is how long a room's assigner must be down before the next node replaces it. A replacement gives up
// the offers in progress, and counts a death against their jobs. New jobs wait meanwhile, so the delay is short.
const assignerDelay = 2 * time.Second

// panicBackoff is how long a room is skipped after it has caused a panic, which would otherwise recur in every pass.
const panicBackoff = time.Minute

// pass is a single reconciliation pass over all rooms.
type pass struct {
	*Service
	now time.Time
	// asked is a snapshot of the pending offers. It is taken before the runs are loaded, so that a job that was just
	// assigned appears either as being offered or as running.
	asked      map[string]string
	runs       allRuns
	dispatches map[string][]*livekit.AgentDispatch
	workers    []jobplan.Worker
	before     map[string]observation // from the previous pass
	// runUsage and roomUsage include the runs that this pass has admitted. roomUsage is filled on demand, by room SID.
	runUsage  jobplan.Usage
	roomUsage map[string]jobplan.Usage
}

// reconcile runs one reconciliation pass.
func (s *Service) reconcile() {
	s.disconnectRevoked()
	s.broadcastWorkers()
	s.mu.Lock()
	asked := maps.Clone(s.asked)
	s.mu.Unlock()
	p := pass{
		Service: s, now: time.Now(), asked: asked, runs: s.loadRuns(), dispatches: s.loadDispatches(), workers: s.allWorkers(), before: s.observed,
		runUsage: s.tableUsage(runKind), roomUsage: make(map[string]jobplan.Usage),
	}
	p.workers = slices.DeleteFunc(p.workers, func(w jobplan.Worker) bool { return s.builtin.answers(w.AgentName) })
	maps.DeleteFunc(s.suspended, func(_ string, since time.Time) bool { return p.now.Sub(since) >= panicBackoff })
	configured := s.configured
	s.observed, s.configured = make(map[string]observation), make(map[*meshpb.Room][]*livekit.AgentDispatch)
	s.recordDepartures(p.runs)
	s.syncJobs(p.runs, p.workers)
	if s.deps.Raft.IsLeader() && len(p.runs)+len(p.dispatches) > 0 {
		s.cleanUpEndedRooms(p.runs, p.dispatches)
	} else {
		s.orphans = nil
	}
	if len(p.runs) == 0 && len(p.workers) == 0 {
		return
	}
	for record := range s.deps.Raft.State().RoomsOn(s.deps.Cluster.Self()) {
		if _, skip := s.suspended[record.Sid]; skip || !s.assigns(record) {
			continue
		}
		err := s.deps.Faults.Unit(fault.AgentJob, nil, "room", record.Name).Do(func() {
			if s.configured[record] = configured[record]; s.configured[record] == nil { // safe to cache: records are immutable
				s.configured[record] = jobplan.Configured(record)
			}
			p.reconcileRoom(record)
		})
		if err != nil {
			s.suspended[record.Sid] = p.now
		}
	}
}

// assigns reports whether this node is a room's assigner. Only the nodes that serve the room are eligible, because they
// know the participants.
func (s *Service) assigns(record *meshpb.Room) bool {
	serving := state.ServingNodes(record)
	return s.deps.Cluster.Designated(cluster.Chore{
		Delay: assignerDelay, Eligible: func(node string) bool { return slices.Contains(serving, node) },
	})
}

func (p *pass) reconcileRoom(record *meshpb.Room) {
	runs := p.runs[record.Sid]
	r := jobplan.Room{
		Record: record, Info: room.Describe(record), Configured: p.configured[record], Dispatches: p.dispatches[record.Sid], Workers: p.workers,
		Runs: make(map[string]jobplan.Sight), Now: p.now, NewID: sid.New, Scope: scopeName(p.deps.Config.Current().Scopes.OfRoom(record.Name)),
	}
	perParticipant := func(w jobplan.Worker) bool { return w.Type != livekit.JobType_JT_ROOM }
	if len(runs) > 0 || slices.ContainsFunc(p.workers, perParticipant) {
		var err error
		if r.Participants, err = p.deps.Rooms.Participants(record); err != nil {
			for key := range runs {
				p.observed[key] = p.before[key]
			}
			return // retry in the next pass
		}
	}
	for key, run := range runs {
		r.Runs[key] = p.observe(key, run, jobplan.AgentOf(run, runs, r.Participants), jobplan.Predecessor(run, runs, r.Participants))
	}
	for _, step := range jobplan.Steps(r, p.deps.Cluster.Self()) {
		p.applyStep(record, step)
	}
}

func (p *pass) observe(key string, run *meshpb.AgentRun, agent, predecessor *livekit.ParticipantInfo) jobplan.Sight {
	state, asking := run.Job.State, p.asked[key] != ""
	out := jobplan.Sight{
		Run: run, Agent: agent, Predecessor: predecessor, Refused: p.refusals(key),
		Asker:  asking || run.Asker != p.deps.Cluster.Self() && p.deps.Cluster.Health(run.Asker).Alive(),
		Worker: slices.ContainsFunc(p.workers, func(w jobplan.Worker) bool { return w.Id == state.WorkerId }),
	}
	now := observation{fmt.Sprint(run.Number, run.Job.Id, state.Status, state.AgentId, run.Left, run.Stopped, out.Asker, out.Worker, agent.GetSid()), p.now}
	if last := p.before[key]; last.state == now.state {
		now = last
	}
	p.observed[key] = now
	if !asking { // no timeout applies while this node is offering the job
		out.Since = p.now.Sub(now.since)
	}
	return out
}

func (p *pass) applyStep(record *meshpb.Room, step jobplan.Step) {
	switch {
	case step.Remove != "":
		p.deps.Log.Info("agent removed from room: its job ended or is being reassigned", "room", record.Name, "identity", step.Remove)
		p.deps.Rooms.Remove(record.Name, step.Remove)
	case len(step.Ask) == 0:
		p.write(step.Key, step.Run)
	case p.admitRun(step.Key, step.Run):
		p.startAssignment(step)
	}
}

// recordDepartures stores the disconnect reason of agents that left on their own, because the worker may not report it.
func (s *Service) recordDepartures(runs allRuns) {
	s.mu.Lock()
	left := s.left
	s.left = nil
	s.mu.Unlock()
	for _, e := range left {
		for key, run := range runs[e.Room.GetSid()] {
			state := run.Job.State
			if state.Status == livekit.JobStatus_JS_RUNNING && jobplan.Matches(run, e.Participant) &&
				(state.AgentId == "" || state.AgentId == e.Participant.Sid) {
				run = proto.CloneOf(run)
				run.Job.State.AgentId, run.Left = e.Participant.Sid, e.Participant.DisconnectReason
				runs[e.Room.GetSid()][key] = run
				s.write(key, run)
			}
		}
	}
}

// cleanUpEndedRooms ends the jobs and dispatches of rooms that no longer exist.
func (s *Service) cleanUpEndedRooms(runs allRuns, dispatches map[string][]*livekit.AgentDispatch) {
	rooms := make(map[string]bool)
	for record := range s.deps.Raft.State().Rooms() {
		rooms[record.Sid] = true
	}
	before, now := s.orphans, time.Now()
	s.orphans = make(map[string]time.Time)
	note := func(sid string) {
		if rooms[sid] {
			return
		}
		since, ok := before[sid]
		if !ok {
			since = now
		}
		s.orphans[sid] = since
	}
	for sid := range runs {
		note(sid)
	}
	for sid := range dispatches {
		note(sid)
	}
	for sid, since := range s.orphans {
		if now.Sub(since) >= orphanTimeout {
			s.cleanUpRoom(sid, runs[sid], dispatches[sid])
		}
	}
}
