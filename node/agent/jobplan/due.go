package jobplan

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Job is a unit of work for one agent.
type Job struct {
	// Key identifies the job. It is unique within the cluster, and every node computes the same key.
	Key         string
	Type        livekit.JobType
	Scope       string // as in Room
	Namespace   string // of the workers that can run the job; "" for the default namespace
	Dispatch    *livekit.AgentDispatch
	Participant *livekit.ParticipantInfo // nil for a room-level job
}

// Configured returns the dispatches in a room's settings. If the settings name no agent, the room gets an implicit
// dispatch for unnamed workers, as on LiveKit's server, regardless of what backends dispatch later.
func Configured(record *meshpb.Room) (out []*livekit.AgentDispatch) {
	settings := new(livekit.RoomAgent)
	if proto.Unmarshal(record.GetSettings().GetAgents(), settings) != nil {
		settings = new(livekit.RoomAgent)
	}
	if len(settings.Dispatches) == 0 {
		settings.Dispatches = []*livekit.RoomAgentDispatch{{}}
	}
	for i, d := range settings.Dispatches {
		out = append(out, &livekit.AgentDispatch{
			Id: dispatchID(record.Sid, i), AgentName: d.AgentName, Room: record.Name, Metadata: d.Metadata, RestartPolicy: d.RestartPolicy,
			Deployment: d.Deployment, Attributes: d.Attributes, State: &livekit.AgentDispatchState{CreatedAt: record.CreatedMs * 1e6},
		})
	}
	return out
}

// Dispatches returns a room's dispatches: the configured ones, combined with the ones in changes, which backends created
// or deleted.
func Dispatches(configured, changes []*livekit.AgentDispatch) []*livekit.AgentDispatch {
	out := slices.Clone(configured)
	for _, c := range changes {
		out = slices.DeleteFunc(out, func(d *livekit.AgentDispatch) bool { return d.Id == c.Id })
		if c.State.GetDeletedAt() == 0 {
			out = append(out, c)
		}
	}
	return out
}

// dispatchID returns the ID of the i-th dispatch in a room's settings. Every node computes the same ID.
func dispatchID(room string, i int) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", room, i))
	return "AD_" + base32.StdEncoding.EncodeToString(sum[:])[:12]
}

// Due returns the jobs that should be running now: those that have a matching worker, and those that have already been
// assigned.
func Due(r Room) (out []Job) {
	namespaces := r.namespaces()
	for _, d := range Dispatches(r.Configured, r.Dispatches) {
		for _, kind := range []livekit.JobType{livekit.JobType_JT_ROOM, livekit.JobType_JT_PUBLISHER, livekit.JobType_JT_PARTICIPANT} {
			for _, namespace := range namespaces {
				out = append(out, r.due(Job{Type: kind, Scope: r.Scope, Namespace: namespace, Dispatch: d})...)
			}
		}
	}
	return out
}

// namespaces returns the namespaces of all workers and of the room's runs, in alphabetical order.
func (r Room) namespaces() []string {
	set := map[string]bool{"": true}
	for _, w := range r.Workers {
		set[w.namespace()] = true
	}
	for _, s := range r.Runs {
		set[s.Run.GetJob().GetNamespace()] = true //nolint:staticcheck // deprecated, but workers can register one
	}
	return slices.Sorted(maps.Keys(set))
}

// due returns a copy of job, with its key and participant, for each subject for which it should be running.
func (r Room) due(job Job) (out []Job) {
	possible := slices.ContainsFunc(r.Workers, job.fits)
	if !possible && len(r.Runs) == 0 {
		return nil
	}
	for _, p := range subjects(job.Type, r.Participants) {
		job.Key, job.Participant = fmt.Sprintf("%s/%s/%d/%s", r.Record.Sid, job.Dispatch.Id, job.Type, p.GetSid()), p
		// If the agent has already started, it keeps running when the publisher unpublishes all tracks.
		canStart := possible && (job.Type != livekit.JobType_JT_PUBLISHER || len(p.Tracks) > 0)
		if job.Namespace != "" {
			job.Key += "/" + job.Namespace
		}
		if run := r.Runs[job.Key].Run; run != nil && !run.Stopped || canStart {
			out = append(out, job)
		}
	}
	return out
}

// subjects returns the participants that jobs of the given type are created for. For room-level jobs it returns a
// single nil entry. Otherwise it returns every active participant except agents and egress.
func subjects(kind livekit.JobType, participants []*livekit.ParticipantInfo) (out []*livekit.ParticipantInfo) {
	if kind == livekit.JobType_JT_ROOM {
		return []*livekit.ParticipantInfo{nil}
	}
	for _, p := range participants {
		machine := p.Kind == livekit.ParticipantInfo_AGENT || p.Kind == livekit.ParticipantInfo_EGRESS
		if !machine && p.State == livekit.ParticipantInfo_ACTIVE {
			out = append(out, p)
		}
	}
	return out
}
