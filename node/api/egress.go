package api

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/proto/livekit"
)

// Recordings is the implementation behind the Egress service. Its methods return gRPC status errors.
type Recordings interface {
	// Start starts the recording described by info.Request.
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
			return nil, status.Error(codes.Unimplemented, "web egress is not supported because nodes do not run a browser; use StartRoomCompositeEgress to record a room")
		}),
		"Egress/UpdateStream": NewMethod(RoomRecord, func(_ context.Context, q *livekit.UpdateStreamRequest) (*livekit.EgressInfo, error) {
			return r.SetStreams(q)
		}),
	}
}
