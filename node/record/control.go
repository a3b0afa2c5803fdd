package record

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/record/cast"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// List returns the recordings that a request asks for, the newest first.
func (s *Service) List(q *livekit.ListEgressRequest) *livekit.ListEgressResponse {
	out := new(livekit.ListEgressResponse)
	for _, r := range s.cfg.Shared.List(records + q.EgressId) {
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

// listed returns what back ends get to see of a recording. A node that has failed cannot tell that its recording has been
// ended, nor what the file waits for.
func (s *Service) listed(rec *meshpb.Recording, info *livekit.EgressInfo) *livekit.EgressInfo {
	out, node := public(rec, info), s.cfg.Node
	away := rec.Node != node.Self() && !node.Linked(rec.Node)
	if ended(info) || s.over(rec, info).IsZero() || !away && !s.ordered(info.EgressId).GetStop() {
		return out
	}
	out.Status = livekit.EgressStatus_EGRESS_ENDING
	if only := onlyOn(rec, current(rec, info)); only != "" && only != node.Self() && !node.Linked(only) {
		out.Error = "the file waits for node " + only + ", which has the recording on its disk"
	}
	return out
}

// Stop ends a recording, wherever it is made.
func (s *Service) Stop(q *livekit.StopEgressRequest) (*livekit.EgressInfo, error) {
	info, err := s.order(q.EgressId, func(o *meshpb.RecordingOrder) { o.Stop = true })
	if err == nil {
		info.Status = livekit.EgressStatus_EGRESS_ENDING
	}
	return info, err
}

// SetLayout changes how a composite shows the participants.
func (s *Service) SetLayout(q *livekit.UpdateLayoutRequest) (*livekit.EgressInfo, error) {
	return s.order(q.EgressId, func(o *meshpb.RecordingOrder) { o.Layout = q.Layout })
}

// SetStreams begins and ends streams of a recording.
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
		return nil, status.Errorf(codes.FailedPrecondition, "egress %q was started without stream_outputs: add one, with or without urls, to have streams later", q.EgressId)
	}
	urls := p.live.urls
	if o := s.ordered(q.EgressId); o.GetOtherStreams() {
		urls = o.Streams
	}
	urls = slices.Clone(urls)
	for _, gone := range q.RemoveOutputUrls {
		i := slices.IndexFunc(urls, func(u string) bool { return u == gone || cast.Shown(u) == gone })
		if i < 0 {
			return nil, status.Errorf(codes.NotFound, "egress %q has no stream to %s", q.EgressId, cast.Shown(gone))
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
	return s.order(q.EgressId, func(o *meshpb.RecordingOrder) { o.Streams, o.OtherStreams = urls, true })
}

// order tells the node that makes a recording what to do.
func (s *Service) order(id string, change func(*meshpb.RecordingOrder)) (*livekit.EgressInfo, error) {
	rec, info := s.get(id)
	if info == nil {
		return nil, status.Errorf(codes.NotFound, "egress does not exist: %q", id)
	}
	if info.Status >= livekit.EgressStatus_EGRESS_ENDING {
		return nil, status.Errorf(codes.FailedPrecondition, "egress with status %s cannot be changed", info.Status)
	}
	o := s.ordered(id)
	if o == nil {
		o = new(meshpb.RecordingOrder)
	}
	change(o)
	o.AtNs = s.cfg.Node.Now().UnixNano()
	b, err := proto.Marshal(o)
	if err == nil {
		err = s.cfg.Shared.Put(orders+id, b, keptEnded)
	}
	if err != nil {
		return nil, status.Error(codes.ResourceExhausted, err.Error())
	}
	return public(rec, info), nil
}

// ordered returns what was last ordered of a recording, nil if nothing was.
func (s *Service) ordered(id string) *meshpb.RecordingOrder {
	b, ok := s.cfg.Shared.Get(orders + id)
	o := new(meshpb.RecordingOrder)
	if !ok || proto.Unmarshal(b, o) != nil {
		return nil
	}
	return o
}

// superseded follows another node that has continued a recording of this one, because it did not hear of it
// for a while.
func (s *Service) superseded(key string, value []byte) {
	j := s.job(strings.TrimPrefix(key, records))
	if j == nil || value == nil {
		return
	}
	self := s.cfg.Node.Self()
	if rec, info := s.decode(value); rec != nil && rec.Node != self && rec.Node != "" &&
		(rec.Term > j.record.Term || rec.Term == j.record.Term && (rec.Node < self || ended(info))) {
		j.end(reasonSuperseded)
	}
}

// obey follows what other nodes want of a recording of this one.
func (s *Service) obey(key string, value []byte) {
	j := s.job(strings.TrimPrefix(key, orders))
	o := new(meshpb.RecordingOrder)
	if j == nil || proto.Unmarshal(value, o) != nil {
		return
	}
	if o.Layout != "" {
		j.arrange(o.Layout)
	}
	if o.OtherStreams && j.live != nil {
		j.live.Stream(o.Streams)
	}
	if o.Stop {
		j.end(reasonStopped)
	}
}
