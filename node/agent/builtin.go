package agent

import (
	"context"
	"slices"

	"maille/node/agent/jobplan"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Builtin is an agent that the nodes run themselves. Its dispatches are stored and listed like any other, but are not
// offered to workers. Errors are gRPC status errors.
type Builtin struct {
	service *Service
	name    string
	check   func(room *meshpb.Room, metadata string) error
}

// Reserve makes name the built-in agent. It must be called before Start. check can refuse a new dispatch.
func (s *Service) Reserve(name string, check func(room *meshpb.Room, metadata string) error) *Builtin {
	s.builtin = &Builtin{s, name, check}
	return s.builtin
}

// answers accepts a nil receiver.
func (b *Builtin) answers(agentName string) bool { return b != nil && b.name == agentName }

func dispatchLabel(room, agentName string) string { return room + "/" + agentName }

// Dispatches returns the agent's dispatches in a room, oldest first.
func (b *Builtin) Dispatches(record *meshpb.Room) []*livekit.AgentDispatch {
	var stored []*livekit.AgentDispatch
	for _, row := range b.service.dispatches.Find(dispatchLabel(record.Name, b.name)) {
		if roomOf(row.ID) == record.Sid {
			stored = append(stored, row.Value)
		}
	}
	out := jobplan.Dispatches(jobplan.Configured(record), stored)
	out = slices.DeleteFunc(out, func(d *livekit.AgentDispatch) bool { return d.AgentName != b.name })
	slices.SortStableFunc(out, jobplan.ByAge)
	return out
}

// repeated returns the room's newest dispatch if d only repeats it, and otherwise nil. La Suite Meet creates a dispatch
// for each participant who turns subtitles on, which would exhaust a large room's quota.
func (b *Builtin) repeated(record *meshpb.Room, d *livekit.AgentDispatch) *livekit.AgentDispatch {
	if !b.answers(d.AgentName) {
		return nil
	}
	if all := b.Dispatches(record); len(all) > 0 && all[len(all)-1].Metadata == d.Metadata {
		return all[len(all)-1]
	}
	return nil
}

// Create dispatches the agent to a room.
func (b *Builtin) Create(ctx context.Context, record *meshpb.Room, metadata string) (*livekit.AgentDispatch, error) {
	return b.service.create(ctx, &livekit.CreateAgentDispatchRequest{Room: record.Name, AgentName: b.name, Metadata: metadata})
}

// Update stores a result of Dispatches whose metadata has been changed.
func (b *Builtin) Update(ctx context.Context, record *meshpb.Room, d *livekit.AgentDispatch) error {
	if err := b.check(record, d.Metadata); err != nil {
		return err
	}
	if err := b.service.dispatches.Put(dispatchID(record, d), d); err != nil {
		return err
	}
	b.service.awaitCommit(ctx, record, d)
	return nil
}

// Delete deletes a result of Dispatches.
func (b *Builtin) Delete(ctx context.Context, record *meshpb.Room, d *livekit.AgentDispatch) error {
	return b.service.removeDispatch(ctx, record, d)
}
