package egress

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/egress/plan"
	"maille/node/egress/statemachine"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// controller sends commands to recordings, whichever node runs them.
type controller struct {
	*env
	topology *topology
	registry *registry
	quotas   *quotas
}

// stop also succeeds for a recording that is ending already. La Suite Meet never offers one that it has failed to stop.
func (c *controller) stop(q *livekit.StopEgressRequest) (*livekit.EgressInfo, error) {
	info, err := c.sendCommand(q.EgressId, livekit.EgressStatus_EGRESS_ENDING, func(o *meshpb.RecordingOrder) error {
		o.Stop = true
		return nil
	})
	if status.Code(err) == codes.ResourceExhausted {
		info, err = c.stopDirectly(q.EgressId)
	}
	if err == nil {
		info.Status = livekit.EgressStatus_EGRESS_ENDING
	}
	return info, err
}

// stopMethod asks the node that runs a recording to stop it.
const stopMethod cluster.Method[*livekit.EgressInfo, *livekit.EgressInfo] = "StopRecording"

// stopDirectly stops a recording although the table of commands is full. If no node runs the recording, the end time is
// written to its record, where the node that takes over finds it. A full table still accepts changes to its entries.
func (c *controller) stopDirectly(id string) (*livekit.EgressInfo, error) {
	rec, info := c.registry.get(id)
	if info == nil {
		return nil, notFound(id)
	}
	if info.EndedAt > 0 {
		return c.registry.public(rec, info), nil
	}
	if c.cluster.Health(rec.Node).Alive() {
		ctx, cancel := context.WithTimeout(c.ctx, 2*cluster.ReachTimeout) // a ping, then the call
		defer cancel()
		if _, err := stopMethod.Call(ctx, c.cluster, rec.Node, cluster.Scope{}, &livekit.EgressInfo{EgressId: id}); err != nil {
			return nil, status.Errorf(codes.Unavailable, "node %s, which runs egress %q, did not stop it; retry", rec.Node, id)
		}
		return c.registry.public(rec, info), nil
	}
	rec.CutNs = c.topology.clockOf(rec).Now().UnixNano()
	rec.ExpectedEndNs = rec.CutNs
	info.EndedAt, info.Details = c.topology.lastAlive(rec, time.Now()).UnixNano(), statemachine.ReasonStopped.Details()
	var err error
	if rec.Info, err = proto.Marshal(info); err == nil {
		err = c.registry.put(rec, info)
	}
	if err != nil {
		return nil, err
	}
	return c.registry.public(rec, info), nil
}

func notFound(id string) error { return status.Errorf(codes.NotFound, "egress does not exist: %q", id) }

// setLayout changes the layout of a composite recording.
func (c *controller) setLayout(q *livekit.UpdateLayoutRequest) (*livekit.EgressInfo, error) {
	return c.sendCommand(q.EgressId, livekit.EgressStatus_EGRESS_ACTIVE, func(o *meshpb.RecordingOrder) error {
		o.Layout = plan.ShortLayout(q.Layout)
		return nil
	})
}

// setStreams adds and removes stream outputs of a recording.
func (c *controller) setStreams(q *livekit.UpdateStreamRequest) (*livekit.EgressInfo, error) {
	_, info := c.registry.get(q.EgressId)
	if info == nil {
		return nil, notFound(q.EgressId)
	}
	p, err := plan.Parse(info)
	if err != nil {
		return nil, err
	}
	if err := p.CheckStreamUpdate(q); err != nil {
		return nil, err
	}
	change := func(o *meshpb.RecordingOrder) error { return p.UpdateStreams(o, q) }
	// The destination check can wait for DNS, so it runs only for a valid change, and outside the transaction.
	if err := change(cmp.Or(c.registry.lastCommand(q.EgressId), new(meshpb.RecordingOrder))); err != nil {
		return nil, err
	}
	if err := checkStreamDestinations(c.ctx, c.deps.Destinations, q.AddOutputUrls...); err != nil {
		return nil, err
	}
	return c.sendCommand(q.EgressId, livekit.EgressStatus_EGRESS_ACTIVE, change)
}

// sendCommand sends a command to the node that runs a recording, unless its status is past until. Each command includes
// the earlier ones.
func (c *controller) sendCommand(
	id string, until livekit.EgressStatus, change func(*meshpb.RecordingOrder) error,
) (*livekit.EgressInfo, error) {
	return store.Transact(c.ctx, c.deps.Store, func(tx *store.Tx) (*livekit.EgressInfo, error) {
		if err := tx.Lock(c.ctx, "egress", id); err != nil {
			return nil, err
		}
		rec, info := c.registry.get(id)
		if info == nil {
			return nil, notFound(id)
		}
		if info.Status > until {
			return nil, status.Errorf(codes.FailedPrecondition, "egress with status %s cannot be changed", info.Status)
		}
		o := c.registry.lastCommand(id)
		if o == nil {
			o = new(meshpb.RecordingOrder)
		}
		stopped := o.Stop
		if err := change(o); err != nil {
			return nil, err
		}
		if !stopped { // a later command must not move the time of a stop
			o.AtNs = c.topology.clockOf(rec).Now().UnixNano()
		}
		if !o.Stop && proto.Size(o) > ordinaryCommandSize && c.quotas.reserveOnly(commandsPrefix) {
			return nil, exhausted("the cluster's quota for recording commands is nearly used up; use fewer or shorter stream URLs, or retry later")
		}
		if err := c.registry.commands.PutIn(c.ctx, tx, id, o); err != nil {
			return nil, err
		}
		return c.registry.public(rec, info), nil
	})
}
