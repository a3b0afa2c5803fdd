package room

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/node/room/roster"
	"maille/node/signal"
	"maille/proto/livekit"
)

func (s *testRoom) memberOf(identity string) (m *roster.Member) {
	synctest.Wait()
	_ = s.room.call(func() { m = s.room.local[identity].member() })
	return m
}

// Every client receives the descriptions, and each codec of a track repeats the layers.
func TestLongTrackDescriptionsAreRefused(t *testing.T) {
	long := strings.Repeat("x", 1000)
	fourLayers := []*livekit.VideoLayer{{}, {}, {}, {}}
	synctest.Test(t, func(t *testing.T) {
		d := newSimulatedRoom(t).join("ann", single)
		for name, req := range map[string]*livekit.AddTrackRequest{
			"stream":            {Stream: long},
			"layers":            {Layers: fourLayers},
			"rid":               {Layers: []*livekit.VideoLayer{{Rid: long}}},
			"unknown field":     {Layers: []*livekit.VideoLayer{padded(new(livekit.VideoLayer), 1000)}},
			"cid of a codec":    {SimulcastCodecs: []*livekit.SimulcastCodec{{Cid: long}}},
			"layers of a codec": {SimulcastCodecs: []*livekit.SimulcastCodec{{Layers: fourLayers}}},
			"trailer features":  {PacketTrailerFeatures: make([]livekit.PacketTrailerFeature, 1000)},
		} {
			req.Cid, req.Type = name, videoTrack
			if got := d.result(addTrack(req)); got != livekit.RequestResponse_INVALID_REQUEST {
				t.Errorf("%s: %v", name, got)
			}
		}
	})
}

func TestSyncStateCannotEnlargeADataTrack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		s.join("ann", single).ask(&livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{
			PublishDataTracks: []*livekit.PublishDataTrackResponse{{Info: padded(&livekit.DataTrackInfo{PubHandle: 1, Name: "pose"}, 1<<20)}},
		}}})
		if info := s.memberOf("ann").Info; len(info.DataTracks) != 1 || proto.Size(info) > 1000 {
			t.Errorf("%d data tracks in %d bytes", len(info.DataTracks), proto.Size(info))
		}
	})
}

func TestDataTrackHandleOutOfRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newSimulatedRoom(t).join("ann", single)
		d.ask(publishRequest(1, "first"))
		d.ask(publishRequest(math.MaxUint16, "last"))
		if got := d.result(&livekit.SignalRequest{Message: &livekit.SignalRequest_UnpublishDataTrackRequest{
			UnpublishDataTrackRequest: &livekit.UnpublishDataTrackRequest{PubHandle: 1<<16 + 1},
		}}); got != livekit.RequestResponse_NOT_FOUND {
			t.Errorf("got %v", got)
		}
	})
}

// A room's host can call UpdateParticipant from a browser.
func TestUpdatedPermissionIsSmall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		s.join("ann", single)
		many := append(slices.Repeat([]livekit.TrackSource{camera}, 100_000), 40)
		got := s.permit("ann", padded(&livekit.ParticipantPermission{CanPublish: true, CanPublishSources: many}, 1<<20)).Permission
		if !proto.Equal(got, &livekit.ParticipantPermission{CanPublish: true, CanPublishSources: many[:1]}) {
			t.Errorf("the permission has %d sources and %d bytes", len(got.CanPublishSources), proto.Size(got))
		}
		if s.permit("ann", &livekit.ParticipantPermission{CanPublish: true, CanPublishSources: []livekit.TrackSource{40}}).Permission.CanPublish {
			t.Error("a list without a known source allows publishing")
		}
	})
}

func TestLongSubscriptionPermissionStillExcludes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		permission := padded(new(livekit.SubscriptionPermission), 100_000)
		for i := range 1500 {
			permission.TrackPermissions = append(permission.TrackPermissions, &livekit.TrackPermission{ParticipantIdentity: fmt.Sprint(i), AllTracks: true})
		}
		s.join("ann", single).ask(&livekit.SignalRequest{Message: &livekit.SignalRequest_SubscriptionPermission{SubscriptionPermission: permission}})
		m := s.memberOf("ann")
		permits := func(identity string) bool {
			return m.Permits(&livekit.ParticipantInfo{Identity: identity, Sid: "PA_1"}, "TR_1")
		}
		if size := proto.Size(m.Permission); permits("eve") || !permits("999") || size > 64<<10 {
			t.Errorf("eve is permitted: %t, the 1,000th entry: %t, in %d bytes", permits("eve"), permits("999"), size)
		}
	})
}

func TestChoicesForUnknownTracksAreLimited(t *testing.T) {
	const limit, excess = 2 * roster.MaxMembers, 10
	sids := []string{strings.Repeat("x", 1000)}
	var updates []*livekit.UpdateDataSubscription_Update
	for i := range limit + excess - 1 {
		sids = append(sids, fmt.Sprint("TR_", i))
	}
	for _, sid := range sids {
		updates = append(updates, &livekit.UpdateDataSubscription_Update{TrackSid: sid})
	}
	for name, request := range map[string]*livekit.SignalRequest{
		"subscriptions": {Message: &livekit.SignalRequest_Subscription{Subscription: &livekit.UpdateSubscription{TrackSids: sids, Subscribe: true}}},
		"settings":      {Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: sids}}},
		"data tracks":   {Message: &livekit.SignalRequest_UpdateDataSubscription{UpdateDataSubscription: &livekit.UpdateDataSubscription{Updates: updates}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSimulatedRoom(t)
			s.join("ann", single).ask(request)
			if got := s.faults.Of(rejection.Name); got != excess {
				t.Errorf("%s: %d were refused, want %d", name, got, excess)
			}
		})
	}
}

func TestAttributesAreLimitedAfterMerging(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newSimulatedRoom(t).join("ann", single, func(j *signal.Join) { j.Claims.Video.CanUpdateOwnMetadata = new(true) })
		set := func(key, value string) livekit.RequestResponse_Reason {
			return d.result(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{
				UpdateMetadata: &livekit.UpdateParticipantMetadata{Attributes: map[string]string{key: value}},
			}})
		}
		half := strings.Repeat("x", signal.MaxAttributes/2)
		got := []livekit.RequestResponse_Reason{set("a", half), set("lk.b", half), set("a", ""), set("lk.b", half)}
		if want := []livekit.RequestResponse_Reason{0, livekit.RequestResponse_LIMIT_EXCEEDED, 0, 0}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestHiddenPublisherIsNotCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		s.join("ann", single)
		s.join("ghost", single, func(j *signal.Join) { j.Claims.Video.Hidden = true })
		synctest.Wait()
		s.publish("ann", &livekit.TrackInfo{Sid: "TR_1", Type: audioTrack, MimeType: "audio/opus"})
		s.publish("ghost", &livekit.TrackInfo{Sid: "TR_2", Type: audioTrack, MimeType: "audio/opus"})
		if info := s.room.Info(); info.NumParticipants != 1 || info.NumPublishers != 1 {
			t.Errorf("%d participants and %d publishers, want 1 of each", info.NumParticipants, info.NumPublishers)
		}
	})
}
