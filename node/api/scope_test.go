package api

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/node/config"
	"maille/proto/livekit"
)

func TestCheckScope(t *testing.T) {
	scopes := config.Scopes{{Name: "meet", Keys: []string{"meet"}, Rooms: []string{"meet-*"}}}
	recorded := func(room string) *livekit.RoomEgress {
		return &livekit.RoomEgress{Room: &livekit.RoomCompositeEgressRequest{RoomName: room}}
	}
	for name, tt := range map[string]struct {
		method  string
		request proto.Message
		allowed bool
	}{
		"own room":            {"RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: "meet-1"}, true},
		"foreign room":        {"RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: "chat-1"}, false},
		"no room":             {"RoomService/DeleteRoom", &livekit.DeleteRoomRequest{}, false},
		"foreign name":        {"RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "chat-1"}, false},
		"foreign destination": {"RoomService/MoveParticipant", &livekit.MoveParticipantRequest{Room: "meet-1", DestinationRoom: "chat-1"}, false},
		"nested, empty":       {"RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "meet-1", Egress: recorded("")}, true},
		"nested, foreign":     {"RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "meet-1", Egress: recorded("chat-1")}, false},
		"participant's name":  {"RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{Room: "meet-1", Name: "Ann"}, true},
		"filtered list":       {"Egress/ListEgress", &livekit.ListEgressRequest{}, true},
		"foreign filter":      {"Egress/ListEgress", &livekit.ListEgressRequest{RoomName: "chat-1"}, false},
		"undeclared method":   {"Egress/New", &livekit.StopEgressRequest{}, false},
		"nested in a rule": {"SIP/CreateSIPDispatchRule", &livekit.CreateSIPDispatchRuleRequest{
			DispatchRule: &livekit.SIPDispatchRuleInfo{RoomConfig: &livekit.RoomConfiguration{Egress: recorded("chat-1")}},
		}, false},
	} {
		err := checkScope(scopes, "meet", tt.method, tt.request)
		if tt.allowed != (err == nil) || err != nil && (codeOf(err) != denied || !strings.Contains(err.Error(), `scope "meet"`)) {
			t.Errorf("%s: %v", name, err)
		}
		if err := checkScope(scopes, "operator", tt.method, tt.request); err != nil {
			t.Errorf("%s, without a scope: %v", name, err)
		}
	}
}
