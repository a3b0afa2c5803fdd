package agent

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/agent/jobplan"
	"maille/node/api"
	"maille/node/limits/sizelimit"
	"maille/node/room/sid"
	"maille/node/signal"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// commitTimeout is how long an API call waits for its change to be committed. The call succeeds even if this times out.
const commitTimeout = time.Second

func (s *Service) methods() map[string]api.Method {
	return map[string]api.Method{
		"AgentDispatchService/CreateDispatch": api.NewMethod(api.RoomAdmin, s.create),
		"AgentDispatchService/DeleteDispatch": api.NewMethod(api.RoomAdmin, s.delete),
		"AgentDispatchService/ListDispatch":   api.NewMethod(api.RoomAdmin, s.list),
	}
}

// create also creates the room if it does not exist and room.auto_create is on, as LiveKit's server does.
func (s *Service) create(ctx context.Context, c *livekit.CreateAgentDispatchRequest) (*livekit.AgentDispatch, error) {
	attributes, limits := sizelimit.AttributesSize(c.Attributes), sizelimit.Set(s.deps.Config.Current().Limit)
	switch {
	case c.Room == "" || len(c.Room) > state.MaxName:
		return nil, status.Errorf(codes.InvalidArgument, "room must be 1 to %d bytes long", state.MaxName)
	case len(c.AgentName) > signal.MaxName || len(c.Deployment) > signal.MaxName:
		return nil, status.Errorf(codes.InvalidArgument, "agent_name and deployment must be at most %d bytes each", signal.MaxName)
	case len(c.Metadata) > signal.MaxMetadata || attributes > signal.MaxAttributes:
		return nil, status.Errorf(codes.InvalidArgument, "metadata is limited to %d bytes and attributes to %d bytes; got %d and %d",
			signal.MaxMetadata, signal.MaxAttributes, len(c.Metadata), attributes)
	}
	if err := cmp.Or(limits.CheckMetadata(c.Metadata), limits.CheckAttributes(c.Attributes)); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	record := s.deps.Raft.State().Room(c.Room)
	if record == nil {
		var err error
		if record, err = s.deps.Rooms.Create(ctx, c.Room, nil); err != nil {
			return nil, err
		}
	}
	if s.builtin.answers(c.AgentName) {
		if err := s.builtin.check(record, c.Metadata); err != nil {
			return nil, err
		}
	}
	d, err := s.addDispatch(record, &livekit.AgentDispatch{
		Id: sid.New("AD_"), AgentName: c.AgentName, Room: c.Room, Metadata: c.Metadata, RestartPolicy: c.RestartPolicy,
		Deployment: c.Deployment, Attributes: c.Attributes, State: &livekit.AgentDispatchState{CreatedAt: time.Now().UnixNano()},
	})
	if err != nil {
		return nil, err
	}
	s.awaitCommit(ctx, record, d)
	return d, nil
}

func dispatchID(record *meshpb.Room, d *livekit.AgentDispatch) string { return record.Sid + "/" + d.Id }

// addDispatch stores a new dispatch if it fits in the quota, and returns the dispatch that is in effect.
func (s *Service) addDispatch(record *meshpb.Room, d *livekit.AgentDispatch) (*livekit.AgentDispatch, error) {
	s.adding.Lock()
	defer s.adding.Unlock()
	if same := s.builtin.repeated(record, d); same != nil {
		return same, nil
	}
	retired, err := s.admitDispatch(record, d)
	if err != nil {
		return nil, status.Error(codes.ResourceExhausted, err.Error())
	}
	if err := s.dispatches.Put(dispatchID(record, d), d); err != nil {
		return nil, err
	}
	for _, old := range retired {
		s.dispatches.Delete(dispatchID(record, old))
	}
	return d, nil
}

// awaitCommit waits until a change to a dispatch would survive the loss of this node. Without a quorum, peers still
// receive the change during the wait, and it is committed later.
func (s *Service) awaitCommit(ctx context.Context, record *meshpb.Room, d *livekit.AgentDispatch) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	s.dispatches.AwaitCommit(ctx, dispatchID(record, d))
}

func (s *Service) delete(ctx context.Context, r *livekit.DeleteAgentDispatchRequest) (*livekit.AgentDispatch, error) {
	record := s.deps.Raft.State().Room(r.Room)
	all := s.describe(record)
	i := slices.IndexFunc(all, func(d *livekit.AgentDispatch) bool { return d.Id == r.DispatchId })
	if i < 0 {
		return nil, status.Errorf(codes.NotFound, "agent dispatch does not exist: %q in room %q", r.DispatchId, r.Room)
	}
	if err := s.removeDispatch(ctx, record, all[i]); err != nil {
		return nil, err
	}
	return all[i], nil
}

// removeDispatch marks d as deleted. The built-in agent is switched on and off often, so its dispatches only leave a mark
// where that must override the room's settings.
func (s *Service) removeDispatch(ctx context.Context, record *meshpb.Room, d *livekit.AgentDispatch) error {
	d.State.DeletedAt = time.Now().UnixNano()
	deleted := proto.CloneOf(d)
	deleted.State.Jobs, deleted.Metadata, deleted.Attributes = nil, "", nil
	same := func(other *livekit.AgentDispatch) bool { return other.Id == d.Id }
	if s.builtin.answers(d.AgentName) && !slices.ContainsFunc(jobplan.Configured(record), same) {
		s.dispatches.Delete(dispatchID(record, d))
	} else if err := s.dispatches.Put(dispatchID(record, d), deleted); err != nil {
		return err
	}
	s.awaitCommit(ctx, record, d)
	return nil
}

func (s *Service) list(_ context.Context, r *livekit.ListAgentDispatchRequest) (*livekit.ListAgentDispatchResponse, error) {
	all := s.describe(s.deps.Raft.State().Room(r.Room))
	return &livekit.ListAgentDispatchResponse{AgentDispatches: slices.DeleteFunc(all, func(d *livekit.AgentDispatch) bool {
		return r.DispatchId != "" && d.Id != r.DispatchId
	})}, nil
}

// describe returns a room's dispatches with their jobs. The implicit dispatch for unnamed workers is included only if
// such a worker exists.
func (s *Service) describe(record *meshpb.Room) (out []*livekit.AgentDispatch) {
	if record == nil {
		return nil
	}
	runs := s.runsOf(record.Sid)
	for _, d := range jobplan.Dispatches(jobplan.Configured(record), s.dispatchesOf(record.Sid)) {
		for _, run := range runs {
			if run.Job.DispatchId == d.Id && !run.Stopped {
				d.State.Jobs = append(d.State.Jobs, run.Job)
			}
		}
		if d.AgentName != "" || len(d.State.Jobs) > 0 {
			out = append(out, d)
		}
	}
	slices.SortStableFunc(out, jobplan.ByAge)
	return out
}
