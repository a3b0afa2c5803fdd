package agent

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/agent/jobplan"
	"maille/node/auth"
	"maille/node/room/events"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// entryTTL is the lifetime of an active entry. The leader deletes entries when their room has ended.
	entryTTL = 365 * 24 * time.Hour
	// stoppedTTL is how long a stopped run is kept, so that its worker's node sees it and terminates the job, and an agent
	// that connects late is rejected.
	stoppedTTL = 10 * time.Minute
	// maxEntries is the cluster-wide limit on dispatches, and separately on runs. It allows 100 workers with maxJobs
	// jobs each.
	maxEntries = 100 * maxJobs
	// maxDispatchesSize and maxRunsSize allow 500 bytes of metadata per entry when there are maxEntries entries. Runs
	// are larger because they also describe their room and participant.
	maxDispatchesSize = 64 << 20
	maxRunsSize       = 128 << 20
	// warnInterval is the minimum time between warnings about failed writes, which are retried in every pass.
	warnInterval = time.Minute
)

// Dispatch and run entries have IDs that start with the room's SID and a slash.
var (
	dispatchKind = store.Kind{Name: "agent dispatches", Prefix: "agent/dispatch/", MaxEntries: maxEntries, MaxBytes: maxDispatchesSize, Life: entryTTL}
	runKind      = store.Kind{Name: "agent jobs", Prefix: "agent/job/", MaxEntries: maxEntries, MaxBytes: maxRunsSize, Life: entryTTL}
)

// allRuns holds the runs of all rooms, by room SID and job key.
type allRuns map[string]map[string]*meshpb.AgentRun

func (r allRuns) get(key string) *meshpb.AgentRun { return r[roomOf(key)][key] }

func roomOf(key string) string {
	sid, _, _ := strings.Cut(key, "/")
	return sid
}

func validRun(run *meshpb.AgentRun) bool { return run.GetJob().GetState() != nil }

// validDispatch returns false for the empty values with which store format 1 removed the dispatches of an ended room.
func validDispatch(d *livekit.AgentDispatch) bool { return d.Id != "" }

// loadRuns returns all runs, which must not be modified. Only the loop goroutine calls it.
func (s *Service) loadRuns() allRuns {
	s.decodedRuns = s.decodedRuns.refreshed(s.runs, runKind)
	out := make(allRuns)
	for key, run := range s.decodedRuns {
		if !validRun(run.value) {
			continue
		}
		sid := roomOf(key)
		if out[sid] == nil {
			out[sid] = make(map[string]*meshpb.AgentRun)
		}
		out[sid][key] = run.value
	}
	return out
}

// loadDispatches is like loadRuns, but returns the dispatches that backends created or deleted. They are grouped by
// room SID and sorted by ID.
func (s *Service) loadDispatches() map[string][]*livekit.AgentDispatch {
	s.decodedDispatches = s.decodedDispatches.refreshed(s.dispatches, dispatchKind)
	out := make(map[string][]*livekit.AgentDispatch)
	for id, d := range s.decodedDispatches {
		if sid := roomOf(id); validDispatch(d.value) {
			out[sid] = append(out[sid], d.value)
		}
	}
	for _, list := range out {
		slices.SortFunc(list, func(a, b *livekit.AgentDispatch) int { return strings.Compare(a.Id, b.Id) })
	}
	return out
}

// run returns a copy of a job's run, or nil.
func (s *Service) run(key string) *meshpb.AgentRun {
	if run, _ := s.runs.Get(key); validRun(run) {
		return run
	}
	return nil
}

// RoomOf returns the SID of the room that an agent may join with a job token. It returns false if the agent has been
// replaced, or if its job ended before it first joined. Any other agent may reconnect, and is removed once it is no
// longer needed.
func (s *Service) RoomOf(c *auth.Claims) (sid string, ok bool) {
	sid, entry := roomOf(c.Job.Key), s.run(c.Job.Key)
	replaced := jobplan.Replaced(entry, c.Job.Run, c.Identity, func() []*meshpb.AgentRun { return s.runsOf(sid, c.Job.Key) })
	if c.Session != nil {
		return c.Session.Room, !replaced
	}
	return sid, !replaced && !jobplan.Late(entry, c.Job.Run)
}

// write stores a run under key unless it is unchanged, and reports any job that started or ended as a result. It returns
// false if the store refuses the run.
func (s *Service) write(key string, run *meshpb.AgentRun) bool {
	before := s.run(key)
	if proto.Equal(before, run) {
		return true
	}
	ttl := entryTTL
	if run.Stopped {
		ttl = stoppedTTL
	}
	if err := s.runs.PutFor(key, run, ttl); err != nil {
		s.warnNotStored(run.Job, err)
		return false
	}
	started, ended := jobplan.Reported(before, run, time.Now())
	s.report("agent_job_ended", ended)
	s.report("agent_job_started", started)
	return true
}

func (s *Service) warnNotStored(job *livekit.Job, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.warnedAt) >= warnInterval {
		s.warnedAt = time.Now()
		s.deps.Log.Error("cannot store an agent job; it waits until other jobs have ended", "room", job.Room.GetName(), "agent_name", job.AgentName, "err", err)
	}
}

func (s *Service) report(event string, job *livekit.Job) {
	if job != nil {
		s.deps.Events.Publish(&livekit.WebhookEvent{Event: event, Id: events.ID(event, job.Id), Job: job})
	}
}

// updateRun applies do to the run of a job, unless the entry now refers to a different run.
func (s *Service) updateRun(key, job string, do func(*meshpb.AgentRun)) {
	if run := s.run(key); run != nil && run.Job.Id == job && !run.Stopped {
		do(run)
		s.write(key, run)
	}
}

// runsOf returns copies of a room's runs, except those with the given keys.
func (s *Service) runsOf(sid string, except ...string) (out []*meshpb.AgentRun) {
	for _, row := range s.runs.List(sid + "/") {
		if validRun(row.Value) && !slices.Contains(except, row.ID) {
			out = append(out, row.Value)
		}
	}
	return out
}

// dispatchesOf returns the dispatches that backends created or deleted in a room.
func (s *Service) dispatchesOf(sid string) (out []*livekit.AgentDispatch) {
	for _, row := range s.dispatches.List(sid + "/") {
		if validDispatch(row.Value) {
			out = append(out, row.Value)
		}
	}
	return out
}

func (s *Service) cleanUpRoom(sid string, runs map[string]*meshpb.AgentRun, dispatches []*livekit.AgentDispatch) {
	for key, run := range runs {
		if !run.Stopped {
			s.write(key, jobplan.Stop(run))
		}
	}
	for _, d := range dispatches {
		s.dispatches.Delete(sid + "/" + d.Id)
	}
}
