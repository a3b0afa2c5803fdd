package egress

import (
	"context"
	"slices"

	"maille/node/api"
	"maille/proto/livekit"
)

// StartRecording starts a recording on a suitable node, and returns its state. info must contain the request and the room
// name. Errors are gRPC status errors, and leave nothing recording.
func (s *Service) StartRecording(ctx context.Context, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	return s.dispatcher.start(ctx, info, "")
}

// Stop stops a recording, whichever node runs it.
func (s *Service) Stop(q *livekit.StopEgressRequest) (*livekit.EgressInfo, error) {
	return s.controller.stop(q)
}

// List returns the recordings that match a request, newest first.
func (s *Service) List(q *livekit.ListEgressRequest) *livekit.ListEgressResponse {
	return s.lister.list(q)
}

// methods returns the methods of LiveKit's Egress service.
func (s *Service) methods() map[string]api.Method {
	return map[string]api.Method{
		"Egress/StartRoomCompositeEgress": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.RoomCompositeEgressRequest) (*livekit.EgressInfo, error) {
			return s.StartRecording(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_RoomComposite{RoomComposite: q}})
		}),
		"Egress/StartParticipantEgress": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.ParticipantEgressRequest) (*livekit.EgressInfo, error) {
			return s.StartRecording(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_Participant{Participant: q}})
		}),
		"Egress/StartTrackCompositeEgress": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.TrackCompositeEgressRequest) (*livekit.EgressInfo, error) {
			return s.StartRecording(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_TrackComposite{TrackComposite: q}})
		}),
		"Egress/StartTrackEgress": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.TrackEgressRequest) (*livekit.EgressInfo, error) {
			return s.StartRecording(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_Track{Track: q}})
		}),
		"Egress/StopEgress": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.StopEgressRequest) (*livekit.EgressInfo, error) {
			if err := s.checkVisible(ctx, q.EgressId); err != nil {
				return nil, err
			}
			return s.Stop(q)
		}),
		"Egress/UpdateLayout": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.UpdateLayoutRequest) (*livekit.EgressInfo, error) {
			if err := s.checkVisible(ctx, q.EgressId); err != nil {
				return nil, err
			}
			return s.controller.setLayout(q)
		}),
		"Egress/ListEgress": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.ListEgressRequest) (*livekit.ListEgressResponse, error) {
			out := s.List(q)
			out.Items = slices.DeleteFunc(out.Items, func(info *livekit.EgressInfo) bool { return !s.visible(ctx, info.RoomName) })
			return out, nil
		}),
		"Egress/StartEgress": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.StartEgressRequest) (*livekit.EgressInfo, error) {
			return s.StartRecording(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_Egress{Egress: q}})
		}),
		"Egress/UpdateStream": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.UpdateStreamRequest) (*livekit.EgressInfo, error) {
			if err := s.checkVisible(ctx, q.EgressId); err != nil {
				return nil, err
			}
			return s.controller.setStreams(q)
		}),
	}
}

// visible reports whether the caller of an API method may see the recordings of a room.
func (s *Service) visible(ctx context.Context, room string) bool {
	key, ok := api.Key(ctx)
	return !ok || s.deps.Config.Current().Scopes.Allows(key, room)
}

// checkVisible makes another scope's recording look like one that does not exist.
func (s *Service) checkVisible(ctx context.Context, id string) error {
	if _, info := s.registry.get(id); info == nil || !s.visible(ctx, info.RoomName) {
		return notFound(id)
	}
	return nil
}
