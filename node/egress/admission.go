package egress

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/node/overload"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// maxExtraCandidates limits how many nodes that do not serve the room are asked to start a recording, because each
// refusal costs the caller a round trip.
const maxExtraCandidates = 3

// candidates returns the nodes to ask to start a recording: those that serve the room and therefore already receive
// its tracks, and extra ones in its regions. In each list, the node with the fewest recordings comes first.
func (s *Service) candidates(room *meshpb.Room) (serving, extra []string) {
	serving = slices.DeleteFunc(state.ServingNodes(room), func(n string) bool { return !s.cluster.Linked(n) })
	if len(serving) == 0 {
		return nil, nil
	}
	for _, n := range s.cluster.Members().Nodes {
		if n.State == view.Serving && !slices.Contains(serving, n.Name) && s.cluster.Linked(n.Name) && s.mayServe(room, n.Name) {
			extra = append(extra, n.Name)
		}
	}
	extra = s.overloadedLast(s.byRecordings(extra))
	return s.byRecordings(serving), extra[:min(len(extra), maxExtraCandidates)]
}

// byRecordings sorts nodes by their number of recordings, fewest first. This node wins a tie.
func (s *Service) byRecordings(nodes []string) []string {
	cost := make(map[string]int)
	for _, n := range nodes {
		if cost[n] = 2 * s.recordings.Count(ownerLabel(n)); n != s.cluster.Self() {
			cost[n]++
		}
	}
	slices.SortStableFunc(nodes, func(a, b string) int { return cmp.Compare(cost[a], cost[b]) })
	return nodes
}

// overloadedLast moves the nodes that refuse new recordings to the end. It uses the load from gossip even for this
// node, so that all nodes arrive at the same order.
func (s *Service) overloadedLast(nodes []string) []string {
	members := s.cluster.Members()
	var free, overloaded []string
	for _, name := range nodes {
		if n, _ := members.Node(name); overload.Recording.RefusedAt(n.Load.Overload) {
			overloaded = append(overloaded, name)
		} else {
			free = append(free, name)
		}
	}
	return append(free, overloaded...)
}

// admit returns an Unavailable status error if this node has no capacity for a new job. Otherwise it reserves the job's
// video encoder, if the job needs one.
func (s *Service) admit(j *job) error {
	if err := s.deps.Overload.Admit(overload.Recording); err != nil {
		return err
	}
	if j.plan.AudioOnly || !j.plan.Composite() && !j.plan.Live.Composed() {
		return nil
	}
	var ok bool
	if j.encoder, ok = s.deps.Encoders.Try(); !ok {
		return status.Errorf(codes.Unavailable, "all %d video encoders of node %s are in use; retry later, or raise capacity.encoders", s.deps.Encoders.Limit(), s.cluster.Self())
	}
	return nil
}

// serve adds this node to those that serve a room, unless it is one of them, and returns the room's new record.
func (s *Service) serve(ctx context.Context, room *meshpb.Room) (*meshpb.Room, error) {
	if _, ok := state.Serving(room, s.cluster.Self()); ok {
		return room, nil
	}
	res, err := s.deps.Raft.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_ServeRoom{ServeRoom: &meshpb.ServeRoom{
		Name: room.Name, Epoch: room.Epoch, Region: s.deps.Config.Region, Node: s.cluster.Self(),
	}}})
	if err != nil || res.GetRoom() == nil {
		return nil, status.Errorf(codes.Unavailable, "node %s cannot serve room %q now; retry", s.cluster.Self(), room.Name)
	}
	return res.Room, nil
}

// awaitEncoder reserves a video encoder for work that can wait.
func (j *job) awaitEncoder(ctx context.Context) (err error) {
	if !j.plan.AudioOnly {
		j.encoder, err = j.service.deps.Encoders.Wait(ctx)
	}
	return err
}

// takeEncoder passes the job's reserved encoder to the caller. A takeover has none and cannot wait, so it may exceed the
// limit.
func (j *job) takeEncoder() (release func()) {
	if release, j.encoder = j.encoder, nil; release == nil {
		return j.service.deps.Encoders.Force()
	}
	return release
}

// releaseEncoder gives up a reserved encoder that the job has not used.
func (j *job) releaseEncoder() {
	if j.encoder != nil {
		j.takeEncoder()()
	}
}
