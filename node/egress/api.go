package egress

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/proto/livekit"
)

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
			return s.SetLayout(q)
		}),
		"Egress/ListEgress": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.ListEgressRequest) (*livekit.ListEgressResponse, error) {
			out := s.List(q)
			out.Items = slices.DeleteFunc(out.Items, func(info *livekit.EgressInfo) bool { return !s.visible(ctx, info.RoomName) })
			return out, nil
		}),
		"Egress/StartEgress": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.StartEgressRequest) (*livekit.EgressInfo, error) {
			return s.StartRecording(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_Egress{Egress: q}})
		}),
		"Egress/StartWebEgress": api.NewMethod(api.RoomRecord, func(context.Context, *livekit.WebEgressRequest) (*livekit.EgressInfo, error) {
			return nil, status.Error(codes.Unimplemented, "web egress is not supported because nodes do not run a browser; use StartRoomCompositeEgress to record a room")
		}),
		"Egress/UpdateStream": api.NewMethod(api.RoomRecord, func(ctx context.Context, q *livekit.UpdateStreamRequest) (*livekit.EgressInfo, error) {
			if err := s.checkVisible(ctx, q.EgressId); err != nil {
				return nil, err
			}
			return s.SetStreams(q)
		}),
	}
}
