package api

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/proto/livekit"
)

// Recordings is what the Egress service needs. Errors are gRPC status errors.
type Recordings interface {
	// Start begins the recording that info.Request asks for.
	Start(ctx context.Context, info *livekit.EgressInfo) (*livekit.EgressInfo, error)
	Stop(q *livekit.StopEgressRequest) (*livekit.EgressInfo, error)
	SetLayout(q *livekit.UpdateLayoutRequest) (*livekit.EgressInfo, error)
	SetStreams(q *livekit.UpdateStreamRequest) (*livekit.EgressInfo, error)
	List(q *livekit.ListEgressRequest) *livekit.ListEgressResponse
}

func Egress(r Recordings) map[string]Method {
	return map[string]Method{
		"Egress/StartRoomCompositeEgress": NewMethod(RoomRecord, func(ctx context.Context, q *livekit.RoomCompositeEgressRequest) (*livekit.EgressInfo, error) {
			return r.Start(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_RoomComposite{RoomComposite: q}})
		}),
		"Egress/StartParticipantEgress": NewMethod(RoomRecord, func(ctx context.Context, q *livekit.ParticipantEgressRequest) (*livekit.EgressInfo, error) {
			return r.Start(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_Participant{Participant: q}})
		}),
		"Egress/StartTrackCompositeEgress": NewMethod(RoomRecord, func(ctx context.Context, q *livekit.TrackCompositeEgressRequest) (*livekit.EgressInfo, error) {
			return r.Start(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_TrackComposite{TrackComposite: q}})
		}),
		"Egress/StartTrackEgress": NewMethod(RoomRecord, func(ctx context.Context, q *livekit.TrackEgressRequest) (*livekit.EgressInfo, error) {
			return r.Start(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_Track{Track: q}})
		}),
		"Egress/StopEgress": NewMethod(RoomRecord, func(_ context.Context, q *livekit.StopEgressRequest) (*livekit.EgressInfo, error) {
			return r.Stop(q)
		}),
		"Egress/UpdateLayout": NewMethod(RoomRecord, func(_ context.Context, q *livekit.UpdateLayoutRequest) (*livekit.EgressInfo, error) {
			return r.SetLayout(q)
		}),
		"Egress/ListEgress": NewMethod(RoomRecord, func(_ context.Context, q *livekit.ListEgressRequest) (*livekit.ListEgressResponse, error) {
			return r.List(q), nil
		}),
		"Egress/StartEgress": NewMethod(RoomRecord, func(ctx context.Context, q *livekit.StartEgressRequest) (*livekit.EgressInfo, error) {
			return r.Start(ctx, &livekit.EgressInfo{RoomName: q.RoomName, Request: &livekit.EgressInfo_Egress{Egress: q}})
		}),
		"Egress/StartWebEgress": NewMethod(RoomRecord, func(context.Context, *livekit.OtherOutput) (*livekit.EgressInfo, error) {
			return nil, status.Error(codes.Unimplemented, "web pages need a browser, and nodes run none: record a room with StartRoomCompositeEgress")
		}),
		"Egress/UpdateStream": NewMethod(RoomRecord, func(_ context.Context, q *livekit.UpdateStreamRequest) (*livekit.EgressInfo, error) {
			return r.SetStreams(q)
		}),
	}
}
