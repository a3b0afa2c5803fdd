package agent

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/agent/jobplan"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// maxDispatches and maxRoomDispatchesSize limit the dispatches that backends can create in one room. The size allows
	// for three dispatches with the maximum metadata and attributes.
	maxDispatches         = 100
	maxRoomDispatchesSize = 2 << 20
	// maxRoomRuns and maxRoomRunsSize limit the runs of one room. They allow for two agents for each of 5,000
	// participants.
	maxRoomRuns     = 10_000
	maxRoomRunsSize = 16 << 20
	// An ordinary room has a few agents, each with a prompt in its metadata, or one agent for each participant of a
	// meeting. It takes 1,600 such rooms to use up the reserve for dispatches, and 800 for runs.
	ordinaryDispatches, ordinaryDispatchesSize = 8, 16 << 10
	ordinaryRuns, ordinaryRunsSize             = 32, 64 << 10
)

func quotaOf(kind store.Kind, room, ordinary jobplan.Usage) jobplan.Quota {
	return jobplan.Quota{Name: kind.Name, Table: jobplan.Usage{Entries: kind.MaxEntries, Bytes: kind.MaxBytes}, Room: room, Ordinary: ordinary}
}

func dispatchQuota() jobplan.Quota {
	return quotaOf(dispatchKind, jobplan.Usage{Entries: maxDispatches, Bytes: maxRoomDispatchesSize}, jobplan.Usage{Entries: ordinaryDispatches, Bytes: ordinaryDispatchesSize})
}

func runQuota() jobplan.Quota {
	return quotaOf(runKind, jobplan.Usage{Entries: maxRoomRuns, Bytes: maxRoomRunsSize}, jobplan.Usage{Entries: ordinaryRuns, Bytes: ordinaryRunsSize})
}

func usageOf(entry proto.Message) jobplan.Usage {
	return jobplan.Usage{Entries: 1, Bytes: proto.Size(entry)}
}

func (s *Service) tableUsage(kind store.Kind) jobplan.Usage {
	for _, u := range s.deps.Store.Usage() {
		if u.Prefix == kind.Prefix {
			return jobplan.Usage{Entries: u.Entries, Bytes: u.Bytes}
		}
	}
	return jobplan.Usage{}
}

// admitDispatch returns the dispatches that must be removed so that a new one fits in the quota, or an error if it cannot
// fit.
func (s *Service) admitDispatch(record *meshpb.Room, d *livekit.AgentDispatch) (retired []*livekit.AgentDispatch, err error) {
	stored := s.dispatchesOf(record.Sid)
	table, room := s.tableUsage(dispatchKind).Plus(usageOf(d)), usageOf(d)
	for _, other := range stored {
		room = room.Plus(usageOf(other))
	}
	if err = dispatchQuota().Check(table, room); err == nil {
		return nil, nil
	}
	// The built-in agent's dispatches are in effect without a job.
	stored = slices.DeleteFunc(stored, func(other *livekit.AgentDispatch) bool { return s.builtin.answers(other.AgentName) })
	for _, old := range jobplan.Spent(jobplan.Configured(record), stored, s.runsOf(record.Sid), d, time.Now()) {
		retired, table, room = append(retired, old), table.Minus(usageOf(old)), room.Minus(usageOf(old))
		if dispatchQuota().Check(table, room) == nil {
			return retired, nil
		}
	}
	return nil, err
}

// admitRun reports whether a new run fits in the quota, and counts it for the rest of the pass if it does. Changes to a
// stored run are exempt, so that a job can always end.
func (p *pass) admitRun(key string, run *meshpb.AgentRun) bool {
	sid := roomOf(key)
	room, known := p.roomUsage[sid]
	if !known {
		for _, other := range p.runs[sid] {
			room = room.Plus(usageOf(other))
		}
		p.roomUsage[sid] = room
	}
	growth := usageOf(run)
	if last := p.runs.get(key); last != nil {
		if growth = (jobplan.Usage{Bytes: growth.Bytes - proto.Size(last)}); growth.Bytes <= 0 {
			return true
		}
	}
	table, room := p.runUsage.Plus(growth), room.Plus(growth)
	if err := runQuota().Check(table, room); err != nil {
		p.warnNotStored(run.Job, err)
		return false
	}
	p.runUsage, p.roomUsage[sid] = table, room
	return true
}
