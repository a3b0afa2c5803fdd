package egress

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/egress/cast"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// List returns the recordings that match a request, newest first.
func (s *Service) List(q *livekit.ListEgressRequest) *livekit.ListEgressResponse {
	out := new(livekit.ListEgressResponse)
	for _, r := range s.cfg.Shared.List(recordingPrefix + q.EgressId) {
		rec, info := s.decode(r.Value)
		if info == nil || q.EgressId != "" && info.EgressId != q.EgressId || q.RoomName != "" && info.RoomName != q.RoomName || q.Active && ended(info) {
			continue
		}
		out.Items = append(out.Items, s.listed(rec, info))
	}
	slices.SortFunc(out.Items, func(a, b *livekit.EgressInfo) int {
		return cmp.Or(cmp.Compare(b.StartedAt, a.StartedAt), cmp.Compare(a.EgressId, b.EgressId))
	})
	return out
}

// listed returns a recording as backends see it. A failed node cannot report that its recording was stopped or what the
// file is waiting for, so listed fills that in.
func (s *Service) listed(rec *meshpb.Recording, info *livekit.EgressInfo) *livekit.EgressInfo {
	out, node := public(rec, info), s.cfg.Node
	unreachable := rec.Node != node.Self() && !node.Linked(rec.Node)
	if ended(info) || s.endTime(rec, info).IsZero() || !unreachable && !s.lastCommand(info.EgressId).GetStop() {
		return out
	}
	out.Status = livekit.EgressStatus_EGRESS_ENDING
	if only := onlyOn(rec, currentFile(rec, info)); only != "" && only != node.Self() && !node.Linked(only) {
		out.Error = "the file is waiting for node " + only + ", which has the recording on its disk"
	}
	return out
}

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
	urls = slices.Clone(urls)
	for _, removed := range q.RemoveOutputUrls {
		i := slices.IndexFunc(urls, func(u string) bool { return u == removed || cast.Shown(u) == removed })
		if i < 0 {
			return nil, status.Errorf(codes.NotFound, "egress %q has no stream to %s", q.EgressId, cast.Shown(removed))
		}
		urls = slices.Delete(urls, i, i+1)
	}
	for _, u := range q.AddOutputUrls {
		if !slices.Contains(urls, u) {
			urls = append(urls, u)
		}
	}
	if err := checkStreams(urls); err != nil {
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
	o.AtNs = s.cfg.Node.Now().UnixNano()
	b, err := proto.Marshal(o)
	if err == nil {
		err = s.cfg.Shared.Put(commandPrefix+id, b, endedTTL)
	}
	if err != nil {
		return nil, status.Error(codes.ResourceExhausted, err.Error())
	}
	return public(rec, info), nil
}

// lastCommand returns the latest command for a recording, or nil if there is none.
func (s *Service) lastCommand(id string) *meshpb.RecordingOrder {
	b, ok := s.cfg.Shared.Get(commandPrefix + id)
	o := new(meshpb.RecordingOrder)
	if !ok || proto.Unmarshal(b, o) != nil {
		return nil
	}
	return o
}

// onRecordingChanged stops a local job if another node has taken over its recording after missing this node's
// heartbeats.
func (s *Service) onRecordingChanged(key string, value []byte) {
	j := s.job(strings.TrimPrefix(key, recordingPrefix))
	if j == nil || value == nil {
		return
	}
	self := s.cfg.Node.Self()
	if rec, info := s.decode(value); rec != nil && rec.Node != self && rec.Node != "" &&
		(rec.Term > j.record.Term || rec.Term == j.record.Term && (rec.Node < self || ended(info))) {
		j.end(reasonSuperseded)
	}
}

// onCommand applies a command from the shared store to a recording that runs on this node.
func (s *Service) onCommand(key string, value []byte) {
	j := s.job(strings.TrimPrefix(key, commandPrefix))
	o := new(meshpb.RecordingOrder)
	if j == nil || proto.Unmarshal(value, o) != nil {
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
