package egress

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/egress/plan"
	"maille/node/room/sid"
	"maille/node/util/ffmpeg"
	"maille/node/webhook"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// beginMethod asks a node to start a recording.
const beginMethod cluster.Method[*livekit.EgressInfo, *livekit.EgressInfo] = "BeginRecording"

const (
	// visibilityTimeout is how long StartRecording waits for a recording started on another node to be replicated to
	// this one, so that the caller can list and stop it here. If the link has failed, the recording arrives later.
	visibilityTimeout = time.Second
	// answerShare is the share of a call's timeout, one fifth, that is kept for that wait and for the response. A
	// backend's own timeout may equal the call's, as La Suite Meet's 10 s does, and it starts earlier.
	answerShare = 5
)

// dispatcher validates a request on the node that received it, and finds a node to run it.
type dispatcher struct {
	*env
	topology *topology
	registry *registry
	runner   *runner
	quotas   *quotas
}

// start starts a recording on the first candidate that accepts it. id is the egress ID of an automatic recording, which
// is wanted whenever it starts. If id is "", a recording runs only if the caller receives it.
func (d *dispatcher) start(ctx context.Context, info *livekit.EgressInfo, id string) (*livekit.EgressInfo, error) {
	if err := plan.Check(info); err != nil {
		return nil, err
	}
	if err := webhook.Confine(ctx, info, d.deps.Keys, d.deps.Config.Current().Scopes); err != nil {
		return nil, err
	}
	if err := webhook.Check(info, d.deps.Keys); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if info.RoomName == "" {
		return nil, status.Error(codes.InvalidArgument, "room_name is missing")
	}
	record := d.topology.room(info.RoomName)
	if record == nil {
		return nil, status.Errorf(codes.NotFound, "requested room does not exist: %q", info.RoomName)
	}
	if err := d.quotas.check(info.RoomName, 100); err != nil {
		return nil, err
	}
	info.RoomId, info.SourceType = record.Sid, livekit.EgressSourceType_EGRESS_SOURCE_TYPE_SDK
	offering := ctx
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		offering, cancel = context.WithDeadline(ctx, deadline.Add(-time.Until(deadline)/answerShare))
		defer cancel()
	}
	var failed error
	serving, extra := d.candidates(record)
	for i, node := range append(serving, extra...) {
		if i >= len(serving) && status.Code(failed) != codes.Unavailable && !lacksFFmpeg(failed) { // another node would not help
			break
		}
		info.EgressId = cmp.Or(id, sid.New("EG_"))
		out, mayRun, err := d.offer(offering, node, proto.CloneOf(info))
		if err == nil {
			waitCtx, cancel := context.WithTimeout(ctx, visibilityTimeout)
			defer cancel()
			if d.registry.recordings.Await(waitCtx, info.EgressId); ctx.Err() == nil {
				return out, nil
			}
			err = tooSlow(node)
		}
		if mayRun && id == "" {
			d.revoke(info.EgressId)
		}
		d.log.Info("node failed to start recording", "media_node", node, "room", info.RoomName, "err", err)
		if failed == nil || status.Code(failed) == codes.Unavailable {
			failed = err
		}
		if code := status.Code(err); code != codes.Unavailable && code != codes.FailedPrecondition || offering.Err() != nil {
			break
		}
	}
	if failed == nil {
		failed = status.Errorf(codes.Unavailable, "no node currently serves room %q; retry", info.RoomName)
	}
	if id == "" || status.Code(failed) != codes.Unavailable { // otherwise startWithRetry counts its last attempt
		d.counters.countStart(failed)
	}
	return nil, failed
}

// offer asks a node to start a recording. mayRun is false if the node is known not to have started it. offer returns when
// ctx is done, even if the node is this one and waits for something that cannot be interrupted, such as a disk.
func (d *dispatcher) offer(
	ctx context.Context, node string, info *livekit.EgressInfo,
) (_ *livekit.EgressInfo, mayRun bool, _ error) {
	var out *livekit.EgressInfo
	err, done := errPanic, make(chan struct{})
	call := func() {
		defer close(done)
		out, err = beginMethod.Call(ctx, d.cluster, node, cluster.Scope{Room: info.RoomName}, info)
	}
	if !d.runner.spawn(call) { // a node that is shutting down can still ask the others
		call()
	}
	select {
	case <-done:
	case <-ctx.Done():
		return nil, true, tooSlow(node)
	}
	_, unreachable := errors.AsType[*cluster.UnreachableError](err)
	switch {
	case errors.Is(err, cluster.ErrAbsent):
		return nil, false, status.Errorf(codes.Unavailable, "node %s cannot record yet; retry", node)
	case err != nil && ctx.Err() != nil:
		return nil, true, tooSlow(node)
	}
	return out, !unreachable && !isRefusal(err), err
}

func tooSlow(node string) error {
	return status.Errorf(codes.Unavailable, "node %s did not start the recording in time; retry", node)
}

// revoke discards a recording whose caller does not learn of it, as soon as its node receives the command.
func (d *dispatcher) revoke(id string) {
	order := &meshpb.RecordingOrder{Stop: true, Revoked: true, AtNs: d.cluster.AgreedNow().UnixNano()}
	if err := d.registry.commands.Put(id, order); err != nil {
		d.log.Warn("failed to revoke a recording that may have started; stop it with StopEgress", "egress", id, "err", err)
	}
}

// maxExtraCandidates limits how many nodes that do not serve the room are asked to start a recording, because each
// refusal costs the caller a round trip.
const maxExtraCandidates = 3

// candidates returns the nodes to ask to start a recording: those that serve the room and therefore already receive
// its tracks, and extra ones in its regions. In each list, the node with the fewest recordings comes first.
func (d *dispatcher) candidates(room *meshpb.Room) (serving, extra []string) {
	serving = slices.DeleteFunc(state.ServingNodes(room), func(n string) bool { return !d.cluster.Health(n).Linked() })
	if len(serving) == 0 {
		return nil, nil
	}
	for _, n := range d.cluster.Members().Nodes {
		if n.State == view.Serving && !slices.Contains(serving, n.Name) && d.cluster.Health(n.Name).Linked() &&
			d.topology.mayServe(room, n.Name) {
			extra = append(extra, n.Name)
		}
	}
	extra = d.topology.overloadedLast(d.byRecordings(extra))
	return d.byRecordings(serving), extra[:min(len(extra), maxExtraCandidates)]
}

// byRecordings sorts nodes by their number of recordings, fewest first. This node wins a tie.
func (d *dispatcher) byRecordings(nodes []string) []string {
	cost := make(map[string]int)
	for _, n := range nodes {
		if cost[n] = 2 * d.registry.recordings.Count(ownerLabel(n)); n != d.cluster.Self() {
			cost[n]++
		}
	}
	slices.SortStableFunc(nodes, func(a, b string) int { return cmp.Compare(cost[a], cost[b]) })
	return nodes
}

// lacksFFmpeg reports whether another node's error says that its ffmpeg is missing or unsuitable. All releases answer
// that with the same advice.
func lacksFFmpeg(err error) bool {
	return status.Code(err) == codes.FailedPrecondition && strings.Contains(err.Error(), ffmpeg.InstallAdvice)
}
