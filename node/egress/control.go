package egress

import (
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/cast"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Stop stops a recording, whichever node runs it.
func (s *Service) Stop(q *livekit.StopEgressRequest) (*livekit.EgressInfo, error) {
	info, err := s.sendCommand(q.EgressId, func(o *meshpb.RecordingOrder) { o.Stop = true })
	if err == nil {
		info.Status = livekit.EgressStatus_EGRESS_ENDING
	}
	return info, err
}

// SetLayout changes the layout of a composite recording.
func (s *Service) SetLayout(q *livekit.UpdateLayoutRequest) (*livekit.EgressInfo, error) {
	return s.sendCommand(q.EgressId, func(o *meshpb.RecordingOrder) { o.Layout = q.Layout })
}

// SetStreams adds and removes stream outputs of a recording.
func (s *Service) SetStreams(q *livekit.UpdateStreamRequest) (*livekit.EgressInfo, error) {
	_, info := s.get(q.EgressId)
	if info == nil {
		return nil, status.Errorf(codes.NotFound, "egress does not exist: %q", q.EgressId)
	}
	p, err := planOf(info)
	if err != nil {
		return nil, err
	}
	if !p.live.stream {
		return nil, status.Errorf(codes.FailedPrecondition, "egress %q was started without stream_outputs: to add streams later, start it with a stream output, with or without urls", q.EgressId)
	}
	urls := p.live.urls
	if o := s.lastCommand(q.EgressId); o.GetOtherStreams() {
		urls = o.Streams
	}
	if urls, err = cast.Remove(urls, q.RemoveOutputUrls); errors.Is(err, cast.ErrNoStream) {
		return nil, status.Errorf(codes.NotFound, "egress %q has %v", q.EgressId, err)
	} else if err != nil {
		return nil, invalid("egress %q has %v", q.EgressId, err)
	}
	for _, u := range q.AddOutputUrls {
		if !slices.Contains(urls, u) {
			urls = append(urls, u)
		}
	}
	if err := checkStreams(urls); err != nil {
		return nil, err
	}
	if err := s.checkStreamDestinations(s.ctx, q.AddOutputUrls...); err != nil {
		return nil, err
	}
	return s.sendCommand(q.EgressId, func(o *meshpb.RecordingOrder) { o.Streams, o.OtherStreams = urls, true })
}

// sendCommand sends a command to the node that runs a recording.
func (s *Service) sendCommand(id string, change func(*meshpb.RecordingOrder)) (*livekit.EgressInfo, error) {
	rec, info := s.get(id)
	if info == nil {
		return nil, status.Errorf(codes.NotFound, "egress does not exist: %q", id)
	}
	if info.Status >= livekit.EgressStatus_EGRESS_ENDING {
		return nil, status.Errorf(codes.FailedPrecondition, "egress with status %s cannot be changed", info.Status)
	}
	o := s.lastCommand(id)
	if o == nil {
		o = new(meshpb.RecordingOrder)
	}
	change(o)
	o.AtNs = time.Now().UnixNano()
	if err := s.commands.Put(id, o); err != nil {
		return nil, err
	}
	return public(rec, info), nil
}

// onCommand applies the latest command to a recording that runs on this node.
func (s *Service) onCommand(id string) {
	j, o := s.job(id), s.lastCommand(id)
	if j == nil || o == nil {
		return
	}
	if o.Layout != "" {
		j.setLayout(o.Layout)
	}
	if o.OtherStreams && j.live != nil {
		j.live.Stream(o.Streams)
	}
	if o.Stop {
		j.end(reasonStopped)
	}
}
