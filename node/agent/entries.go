package agent

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/agent/plan"
	"maille/node/auth"
	"maille/node/room/events"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Key prefixes of this package's entries in the shared store. Each is followed by the room SID.
const (
	dispatchPrefix = "agent/dispatch/"
	jobPrefix      = "agent/job/"
)

const (
	// entryTTL is the lifetime of an active entry in the shared store. The leader deletes entries when their room has
	// ended.
	entryTTL = 365 * 24 * time.Hour
	// tombstoneTTL is how long the entry of a finished job or dispatch is kept. A node that is partitioned for longer
	// than this resurrects the old entry, which is then ended again.
	tombstoneTTL = 10 * time.Minute
)

// allRuns holds the runs of all rooms, by room SID and job key.
type allRuns map[string]map[string]*meshpb.AgentRun

func (r allRuns) get(key string) *meshpb.AgentRun { return r[roomOf(key)][key] }

// keyOf returns the key of the job with the given ID, or "" if there is none.
func (r allRuns) keyOf(job string) string {
	for _, list := range r {
		for key, run := range list {
			if run.Job.Id == job {
				return key
			}
		}
	}
	return ""
}

func roomOf(key string) string {
	sid, _, _ := strings.Cut(key, "/")
	return sid
}

func (s *Service) runs() allRuns {
	out := make(allRuns)
	for _, r := range s.cfg.Shared.List(jobPrefix) {
		run := new(meshpb.AgentRun)
		if proto.Unmarshal(r.Value, run) != nil || run.GetJob().GetState() == nil {
			continue
		}
		key := strings.TrimPrefix(r.Key, jobPrefix)
		sid := roomOf(key)
		if out[sid] == nil {
			out[sid] = make(map[string]*meshpb.AgentRun)
		}
		out[sid][key] = run
	}
	return out
}

func (s *Service) run(key string) *meshpb.AgentRun {
	b, ok := s.cfg.Shared.Get(jobPrefix + key)
	run := new(meshpb.AgentRun)
	if !ok || proto.Unmarshal(b, run) != nil || run.GetJob().GetState() == nil {
		return nil
	}
	return run
}

// RoomOf returns the SID of the room that an agent may join with a job token. It returns false if the job has ended. An
// agent that was already in the room may always reconnect; the room then removes it if its job has ended.
func (s *Service) RoomOf(c *auth.Claims) (sid string, ok bool) {
	if c.Session != nil {
		return c.Session.Room, true
	}
	return roomOf(c.Job.Key), !plan.Late(s.run(c.Job.Key), c.Job.Run)
}

// write stores a run under key, and reports any job that started or ended as a result.
func (s *Service) write(key string, run *meshpb.AgentRun) {
	started, ended := plan.Reported(s.run(key), run, s.cfg.Now())
	defer func() {
		s.report("agent_job_ended", ended)
		s.report("agent_job_started", started)
	}()
	ttl := entryTTL
	if run.Stopped {
		ttl = tombstoneTTL
	}
	b, err := proto.Marshal(run)
	if err == nil {
		err = s.cfg.Shared.Put(jobPrefix+key, b, ttl)
	}
	if err != nil {
		s.cfg.Log.Error("failed to store agent job", "key", key, "job", run.Job.Id, "err", err)
	}
}

func (s *Service) report(event string, job *livekit.Job) {
	if job != nil {
		s.cfg.Report(&livekit.WebhookEvent{Event: event, Id: events.ID(event, job.Id), Job: job})
	}
}

// updateRun applies do to the run of a job, unless the entry now refers to a different run.
func (s *Service) updateRun(key, job string, do func(*meshpb.AgentRun)) bool {
	run := s.run(key)
	if run == nil || run.Job.Id != job || run.Stopped {
		return false
	}
	do(run)
	s.write(key, run)
	return true
}

// dispatches returns the dispatches that backends created or deleted, by room SID.
func (s *Service) dispatches(sid string) map[string][]*livekit.AgentDispatch {
	out := make(map[string][]*livekit.AgentDispatch)
	for _, r := range s.cfg.Shared.List(dispatchPrefix + sid) {
		d := new(livekit.AgentDispatch)
		if proto.Unmarshal(r.Value, d) == nil && d.Id != "" {
			sid := roomOf(strings.TrimPrefix(r.Key, dispatchPrefix))
			out[sid] = append(out[sid], d)
		}
	}
	return out
}

func (s *Service) cleanUpRoom(sid string, runs map[string]*meshpb.AgentRun, dispatches []*livekit.AgentDispatch) {
	for key, run := range runs {
		if !run.Stopped {
			s.write(key, plan.Stop(run))
		}
	}
	for _, d := range dispatches {
		_ = s.cfg.Shared.Put(dispatchPrefix+sid+"/"+d.Id, nil, tombstoneTTL) // cannot fail: the entry only shrinks
	}
}
