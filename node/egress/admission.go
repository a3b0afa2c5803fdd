package egress

import (
	"context"
	"strings"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	"maille/node/limits/overload"
	"maille/node/work"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// admission accepts or refuses the new recordings that a dispatcher offers to this node.
type admission struct {
	*env
	topology  *topology
	registry  *registry
	workspace *workspace
	runner    *runner
	quotas    *quotas

	// admitting makes checking the quotas and storing a new recording one step.
	admitting sync.Mutex
	// starting holds the egress IDs that begin is working on, because several nodes can offer an automatic recording.
	starting sync.Map
}

// begin starts a recording on this node. Its errors satisfy isRefusal.
func (a *admission) begin(ctx context.Context, _ cluster.Scope, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	id := info.EgressId
	_, starting := a.starting.LoadOrStore(id, true)
	if !starting {
		defer a.starting.Delete(id)
	}
	if _, exists := a.registry.recordings.Get(id); exists || starting {
		return nil, refusal(status.Errorf(codes.AlreadyExists, "egress %q has been started already", id))
	}
	out, err := a.start(ctx, info)
	if err != nil {
		return nil, refusal(err)
	}
	a.runner.onCommand(id) // the dispatcher may have revoked it already
	return out, nil
}

// refusal marks an error as this node's answer. Its code cannot tell it from a response that was lost.
func refusal(err error) error {
	marked, _ := status.Convert(err).WithDetails(new(emptypb.Empty)) // fails only for a nil error
	return marked.Err()
}

func isRefusal(err error) bool { return len(status.Convert(err).Details()) > 0 }

// start validates as much as possible before it returns.
func (a *admission) start(ctx context.Context, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	p, err := a.workspace.plan(info)
	if err != nil {
		return nil, err
	}
	record := a.topology.room(info.RoomName)
	if record == nil || record.Sid != info.RoomId {
		return nil, status.Errorf(codes.Unavailable, "room %q has not been replicated to this node yet", info.RoomName)
	}
	if err := a.workspace.checkCapable(p); err != nil {
		return nil, err
	}
	if err := a.workspace.checkSpace(a.workspace.dir); err != nil && p.File && p.S3 == nil {
		return nil, status.Errorf(codes.Unavailable, "node %s: %v", a.cluster.Self(), err) // the dispatcher tries another node
	}
	if err := checkStreamDestinations(ctx, a.deps.Destinations, append([]string{p.Live.Socket}, p.Live.URLs...)...); err != nil {
		return nil, err
	}
	if !a.topology.mayServe(record, a.cluster.Self()) {
		return nil, status.Errorf(codes.Unavailable, "room %q may not be served in region %s; retry", info.RoomName, a.deps.Config.Region)
	}
	if ctx.Err() != nil { // the room must not show a recorder for a caller who has gone
		return nil, tooSlow(a.cluster.Self())
	}
	now := a.cluster.AgreedNow()
	rec := &meshpb.Recording{
		Node: a.cluster.Self(), RoomEpoch: record.Epoch, Regions: record.Settings.GetAllowedRegions(),
		AskedNs: now.UnixNano(),
	}
	a.topology.stamp(rec, work.ClockAt(now))
	j := a.runner.newJob(p, info, rec)
	if err := a.admit(j); err != nil {
		return nil, err
	}
	if record, err = a.serve(ctx, record); err != nil {
		j.releaseEncoder()
		return nil, err
	}
	if err := j.launch(ctx, record); err != nil {
		return nil, err
	}
	if ctx.Err() != nil { // the caller has gone
		j.abort()
		return nil, tooSlow(a.cluster.Self())
	}
	info.UpdatedAt = j.clock.Now().UnixNano()
	if err := a.register(j); err != nil { // a recording that is not in the store could never be stopped
		j.abort()
		return nil, err
	}
	if changes := p.Adjustments(); len(changes) > 0 {
		j.log.Warn("recording uses the nearest valid options", "changes", strings.Join(changes, "; "))
	}
	response := a.registry.public(j.record, info)
	if err := a.runner.add(j); err != nil {
		a.registry.recordings.Delete(info.EgressId)
		j.abort()
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return response, nil
}

// admit returns an Unavailable status error if this node has no capacity for a new job. Otherwise it reserves the job's
// video encoder, if the job needs one.
func (a *admission) admit(j *job) error {
	if err := a.deps.Overload.Admit(overload.Recording); err != nil {
		return err
	}
	if j.plan.AudioOnly || !j.plan.Composite() && !j.plan.Live.Composed() {
		return nil
	}
	var ok bool
	if j.encoder, ok = a.deps.Encoders.Try(); !ok {
		return status.Errorf(codes.Unavailable, "all %d video encoders of node %s are in use; retry later, or raise capacity.encoders", a.deps.Encoders.Limit(), a.cluster.Self())
	}
	return nil
}

// serve adds this node to those that serve a room, unless it is one of them, and returns the room's new record.
func (a *admission) serve(ctx context.Context, room *meshpb.Room) (*meshpb.Room, error) {
	if _, ok := state.Serving(room, a.cluster.Self()); ok {
		return room, nil
	}
	res, err := a.deps.Raft.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_ServeRoom{ServeRoom: &meshpb.ServeRoom{
		Name: room.Name, Epoch: room.Epoch, Region: a.deps.Config.Region, Node: a.cluster.Self(),
	}}})
	if err != nil || res.GetRoom() == nil {
		return nil, status.Errorf(codes.Unavailable, "node %s cannot serve room %q now; retry", a.cluster.Self(), room.Name)
	}
	return res.Room, nil
}

// register stores the first record of a new recording, if the quotas allow it.
func (a *admission) register(j *job) (err error) {
	a.admitting.Lock()
	defer a.admitting.Unlock()
	if err = a.quotas.check(j.info.RoomName, 100); err == nil && j.unit.Do(func() { j.describe(); _, err = j.write() }) != nil {
		return errPanic
	}
	return err
}
