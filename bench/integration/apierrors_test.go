package integration

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/proto/livekit"
)

// rejectionTimeout is the maximum time that the server API may take to reject a call.
const rejectionTimeout = 3 * time.Second

// Invalid calls promptly return the expected error code and change neither the room's participants nor the list of
// rooms.
func TestServerAPIRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 96, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		audio := ann.PublishAudio(20)
		bob.WaitPackets(audio.Info.Sid, 10)
		full := auth.Grants{RoomAdmin: true, Room: "standup", RoomCreate: true, RoomList: true, RoomRecord: true}
		admin := c.backend("lyon", &full)
		state := func() (out []proto.Message) {
			t.Helper()
			participants, rooms := new(livekit.ListParticipantsResponse), new(livekit.ListRoomsResponse)
			for method, call := range map[string][2]proto.Message{
				"ListParticipants": {&livekit.ListParticipantsRequest{Room: "standup"}, participants},
				"ListRooms":        {new(livekit.ListRoomsRequest), rooms},
			} {
				admin.do("RoomService/"+method, call[0], call[1])
			}
			return []proto.Message{participants, rooms}
		}
		before := state()
		refused := func(b *backend, about, method string, request proto.Message, want string) {
			t.Helper()
			at := time.Now()
			code := b.call(method, request, new(livekit.Room))
			if took := time.Since(at); code != want || took > rejectionTimeout {
				t.Errorf("%s, %s: %q after %v, want %q", method, about, code, took, want)
			}
		}

		// These requests are valid and would modify the room if they were authorized.
		calls := map[string]proto.Message{
			"AgentDispatchService/CreateDispatch": &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: "subtitles"},
			"Egress/StartRoomCompositeEgress":     &livekit.RoomCompositeEgressRequest{RoomName: "standup", AudioOnly: true},
			"RoomService/CreateRoom":              &livekit.CreateRoomRequest{Name: "another"},
			"RoomService/DeleteRoom":              &livekit.DeleteRoomRequest{Room: "standup"},
			"RoomService/ForwardParticipant":      &livekit.ForwardParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "another"},
			"RoomService/MoveParticipant":         &livekit.MoveParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "another"},
			"RoomService/MutePublishedTrack":      &livekit.MuteRoomTrackRequest{Room: "standup", Identity: "ann", TrackSid: audio.Info.Sid, Muted: true},
			"RoomService/RemoveParticipant":       &livekit.RoomParticipantIdentity{Room: "standup", Identity: "ann"},
			"RoomService/SendData":                &livekit.SendDataRequest{Room: "standup", Data: []byte("a")},
			"RoomService/UpdateParticipant":       &livekit.UpdateParticipantRequest{Room: "standup", Identity: "ann", Name: "A"},
			"RoomService/UpdateRoomMetadata":      &livekit.UpdateRoomMetadataRequest{Room: "standup", Metadata: "m"},
		}
		guest := c.backend("brest", &auth.Grants{RoomJoin: true, Room: "standup"})
		elsewhere := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "other", DestinationRoom: "another"})
		expired := c.backend("brest", &full)
		var err error
		expired.token, err = auth.Mint(apiKey, apiSecret, &auth.Claims{Video: &full}, -time.Hour)
		check(t, err)
		for _, method := range slices.Sorted(maps.Keys(calls)) {
			refused(guest, "with the token of a guest", method, calls[method], "unauthenticated")
			refused(elsewhere, "with the token for another room", method, calls[method], "unauthenticated")
			refused(expired, "with an expired token", method, calls[method], "unauthenticated")
		}
		large := &livekit.UpdateRoomMetadataRequest{Room: "standup", Metadata: strings.Repeat("m", 10<<20)}
		refused(admin, "with 10 MiB", "RoomService/UpdateRoomMetadata", large, "resource_exhausted")

		long := strings.Repeat("m", 512<<10+1)
		for method, request := range map[string]proto.Message{
			"RoomService/CreateRoom":         &livekit.CreateRoomRequest{Name: "another", Metadata: long},
			"RoomService/UpdateRoomMetadata": &livekit.UpdateRoomMetadataRequest{Room: "standup", Metadata: long},
		} {
			if refused(admin, "with long metadata", method, request, "invalid_argument"); !strings.Contains(admin.lastMessage, "524288 bytes") {
				t.Errorf("%s does not name the limit of metadata: %s", method, admin.lastMessage)
			}
		}

		for method, request := range map[string]proto.Message{
			"Egress/StartRoomCompositeEgress": new(livekit.RoomCompositeEgressRequest),
			"RoomService/CreateRoom":          new(livekit.CreateRoomRequest),
			"RoomService/ForwardParticipant":  &livekit.ForwardParticipantRequest{Room: "standup", Identity: "ann"},
			"RoomService/MoveParticipant":     &livekit.MoveParticipantRequest{Room: "standup", Identity: "ann"},
		} {
			refused(admin, "without a field", method, request, "invalid_argument")
		}
		for method, request := range map[string]proto.Message{
			"RoomService/MutePublishedTrack": &livekit.MuteRoomTrackRequest{Room: "standup", Identity: "ann", Muted: true},
			"RoomService/RemoveParticipant":  &livekit.RoomParticipantIdentity{Room: "standup"},
			"RoomService/UpdateParticipant":  &livekit.UpdateParticipantRequest{Room: "standup", Name: "A"},
		} {
			refused(admin, "without a target", method, request, "not_found")
		}

		for i, after := range state() {
			if !proto.Equal(before[i], after) {
				t.Errorf("changed from %v\nto %v", before[i], after)
			}
		}

		// Only Paris can act on ann. The node that handles the API call checks that Paris responds before forwarding
		// the request. Otherwise the request could stay queued and run later, when the network recovers.
		c.Net.Cut("paris", "lyon")
		c.Net.Cut("paris", "brest")
		for _, method := range []string{"MutePublishedTrack", "RemoveParticipant", "UpdateParticipant"} {
			refused(admin, "while Paris is unreachable", "RoomService/"+method, calls["RoomService/"+method], "unavailable")
		}
		c.Net.Heal("paris", "lyon")
		c.Net.Heal("paris", "brest")
		time.Sleep(10 * time.Second)
		for i, after := range state() {
			if !proto.Equal(before[i], after) {
				t.Errorf("a call that failed was carried out later: %v\nbecame %v", before[i], after)
			}
		}
	})
}
