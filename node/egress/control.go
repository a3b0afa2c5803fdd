package egress

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/egress/lifecycle"
	"maille/node/egress/plan"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Stop stops a recording, whichever node runs it.
func (s *Service) Stop(q *livekit.StopEgressRequest) (*livekit.EgressInfo, error) {
	info, err := s.sendCommand(q.EgressId, func(o *meshpb.RecordingOrder) error {
		o.Stop = true
		return nil
	})
	if status.Code(err) == codes.ResourceExhausted {
		info, err = s.stopDirectly(q.EgressId)
	}
	if err == nil {
		info.Status = livekit.EgressStatus_EGRESS_ENDING
	}
	return info, err
}

// stopMethod asks the node that runs a recording to stop it. Older releases return ErrAbsent.
const stopMethod cluster.Method[*livekit.EgressInfo, *livekit.EgressInfo] = "StopRecording"

func (s *Service) answerStop(_ context.Context, _ cluster.Scope, q *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	j := s.job(q.EgressId)
	if j == nil {
		return nil, cluster.ErrAbsent
	}
	j.end(lifecycle.ReasonStopped)
	return q, nil
}

// stopDirectly stops a recording although the table of commands is full. If no node runs the recording, the end time is
// written to its record, where the node that takes over finds it. A full table still accepts changes to its entries.
func (s *Service) stopDirectly(id string) (*livekit.EgressInfo, error) {
	rec, info := s.get(id)
	if info == nil {
		return nil, notFound(id)
	}
	if s.cluster.Alive(rec.Node) {
		ctx, cancel := context.WithTimeout(s.ctx, 2*cluster.ReachTimeout) // a ping, then the call
		defer cancel()
		if _, err := stopMethod.Call(ctx, s.cluster, rec.Node, cluster.Scope{}, &livekit.EgressInfo{EgressId: id}); err != nil {
			return nil, status.Errorf(codes.Unavailable, "node %s, which runs egress %q, did not stop it; retry", rec.Node, id)
		}
		return public(rec, info), nil
	}
	info.EndedAt, info.Details = s.lastAlive(rec, time.Now()).UnixNano(), lifecycle.ReasonStopped.Details()
	var err error
	if rec.Info, err = proto.Marshal(info); err == nil {
		err = s.put(rec, info)
	}
	if err != nil {
		return nil, err
	}
	return public(rec, info), nil
}

func notFound(id string) error { return status.Errorf(codes.NotFound, "egress does not exist: %q", id) }

// SetLayout changes the layout of a composite recording.
func (s *Service) SetLayout(q *livekit.UpdateLayoutRequest) (*livekit.EgressInfo, error) {
	return s.sendCommand(q.EgressId, func(o *meshpb.RecordingOrder) error {
		o.Layout = plan.ShortLayout(q.Layout)
		return nil
	})
}

// SetStreams adds and removes stream outputs of a recording.
func (s *Service) SetStreams(q *livekit.UpdateStreamRequest) (*livekit.EgressInfo, error) {
	_, info := s.get(q.EgressId)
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
	if err := change(cmp.Or(s.lastCommand(q.EgressId), new(meshpb.RecordingOrder))); err != nil {
		return nil, err
	}
	if err := s.checkStreamDestinations(s.ctx, q.AddOutputUrls...); err != nil {
		return nil, err
	}
	return s.sendCommand(q.EgressId, change)
}

// sendCommand sends a command to the node that runs a recording. Each command includes the earlier ones.
func (s *Service) sendCommand(id string, change func(*meshpb.RecordingOrder) error) (*livekit.EgressInfo, error) {
	return store.Transact(s.ctx, s.deps.Store, func(tx *store.Tx) (*livekit.EgressInfo, error) {
		if err := tx.Lock(s.ctx, "egress", id); err != nil {
			return nil, err
		}
		rec, info := s.get(id)
		if info == nil {
			return nil, notFound(id)
		}
		if info.Status >= livekit.EgressStatus_EGRESS_ENDING {
			return nil, status.Errorf(codes.FailedPrecondition, "egress with status %s cannot be changed", info.Status)
		}
		o := s.lastCommand(id)
		if o == nil {
			o = new(meshpb.RecordingOrder)
		}
		if err := change(o); err != nil {
			return nil, err
		}
		o.AtNs = time.Now().UnixNano()
		if !o.Stop && proto.Size(o) > ordinaryCommandSize && s.reserveOnly(commandsPrefix) {
			return nil, exhausted("the cluster's quota for recording commands is nearly used up; use fewer or shorter stream URLs, or retry later")
		}
		if err := s.commands.PutIn(s.ctx, tx, id, o); err != nil {
			return nil, err
		}
		return public(rec, info), nil
	})
}

// onCommand applies the latest command to a recording that runs on this node.
func (s *Service) onCommand(id string) {
	j, o := s.job(id), s.lastCommand(id)
	if j == nil || o == nil {
		return
	}
	_ = j.unit.Do(func() {
		if o.Layout != "" {
			j.roomState.setLayout(o.Layout, j.recorder)
		}
		if o.OtherStreams && j.live != nil && j.ended.IsZero() {
			j.live.Stream(o.Streams)
		}
	})
	if o.Stop {
		j.end(lifecycle.ReasonStopped)
	}
}
