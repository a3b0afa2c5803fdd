package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/auth"
	"maille/proto/livekit"
)

// La Suite Meet gives roomAdmin to the browser of a room's owner, signed with the key that all its rooms share.
func TestRoomAdminReachesNothingOutsideItsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 1323, time.Millisecond, "paris", "lyon")
		other := c.stage(apiKey)
		other.restore()
		c.Join("paris", "own", "bob")
		time.Sleep(time.Second)
		owner := c.backend("lyon", &auth.Grants{RoomJoin: true, RoomAdmin: true, Room: "own"})
		for method, request := range c.Nodes["lyon"].Node.API().Requests() {
			m := request.ProtoReflect()
			for _, name := range []protoreflect.Name{"room", "room_name"} {
				if f := m.Descriptor().Fields().ByName(name); f != nil && f.Kind() == protoreflect.StringKind {
					m.Set(f, protoreflect.ValueOfString(other.room))
				}
			}
			if code := owner.call(method, request, new(livekit.Room)); code != "unauthenticated" {
				t.Errorf("%s for another room: %q", method, code)
			}
		}

		// These requests name the owner's room, and reach for something else.
		dispatch := other.createDispatch()
		for method, request := range map[string]proto.Message{
			"RoomService/MoveParticipant":         &livekit.MoveParticipantRequest{Room: "own", Identity: "bob", DestinationRoom: other.room},
			"RoomService/ForwardParticipant":      &livekit.ForwardParticipantRequest{Room: "own", Identity: "bob", DestinationRoom: other.room},
			"RoomService/GetParticipant":          &livekit.RoomParticipantIdentity{Room: "own", Identity: "ann"},
			"RoomService/RemoveParticipant":       &livekit.RoomParticipantIdentity{Room: "own", Identity: "ann", RevokeTokenTs: time.Now().Unix() + 1},
			"RoomService/MutePublishedTrack":      &livekit.MuteRoomTrackRequest{Room: "own", Identity: "bob", TrackSid: other.audio, Muted: true},
			"RoomService/PerformRpc":              &livekit.PerformRpcRequest{Room: "own", DestinationIdentity: "ann", Method: "m"},
			"AgentDispatchService/DeleteDispatch": &livekit.DeleteAgentDispatchRequest{Room: "own", DispatchId: dispatch},
			"Egress/StartRoomCompositeEgress":     &livekit.RoomCompositeEgressRequest{RoomName: "own"},
			"Ingress/ListIngress":                 &livekit.ListIngressRequest{RoomName: "own"},
			"SIP/TransferSIPParticipant":          &livekit.TransferSIPParticipantRequest{RoomName: "own", ParticipantIdentity: "bob"},
		} {
			if code := owner.call(method, request, new(livekit.Room)); code != "unauthenticated" && code != "not_found" {
				t.Errorf("%s: %q", method, code)
			}
		}
		listed := new(livekit.ListAgentDispatchResponse)
		if owner.call("AgentDispatchService/ListDispatch", &livekit.ListAgentDispatchRequest{Room: "own", DispatchId: dispatch}, listed); len(listed.AgentDispatches) > 0 {
			t.Errorf("another room's dispatch is listed: %v", listed)
		}
		other.finishDispatches()
		other.ann.Stays()
	})
}

func TestListRoomsWithManyNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 1324, 0, "paris")
		api := c.backend("paris", &auth.Grants{RoomCreate: true, RoomList: true})
		api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "a", Metadata: "agenda"}, new(livekit.Room))
		listed := new(livekit.ListRoomsResponse)
		api.do("RoomService/ListRooms", &livekit.ListRoomsRequest{Names: strings.Fields(strings.Repeat("a b ", 40_000))}, listed)
		if len(listed.Rooms) != 1 {
			t.Errorf("%d rooms are listed, want 1", len(listed.Rooms))
		}
	})
}
