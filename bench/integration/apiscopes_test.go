package integration

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/config"
	"maille/proto/livekit"
)

// operatorMethods need a key without a scope, because all applications share the trunks.
var operatorMethods = []string{
	"SIP/CreateSIPInboundTrunk", "SIP/UpdateSIPInboundTrunk", "SIP/CreateSIPOutboundTrunk", "SIP/UpdateSIPOutboundTrunk", "SIP/DeleteSIPTrunk",
}

// Every method is called with a valid request for the application "meet". It works with meet's key and with a key that
// has no scope. With the key of the application "chat", it is refused or returns nothing of meet's.
func TestScopesOfAllMethods(t *testing.T) {
	withoutDNS(t)
	t.Setenv("PATH", "")
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 35, time.Millisecond, func(cfg *config.Config) {
			enableSIP(cfg)
			enableRTMP(cfg)
			for _, name := range []string{"meet", "chat"} {
				own := []string{name + "-*"}
				cfg.Keys[name] = apiSecret
				cfg.Scopes = append(cfg.Scopes, config.Scope{Name: name, Keys: []string{name}, Rooms: own, SIPTrunks: own})
			}
		}, "paris", "lyon")
		meet, chat := c.stage("meet"), c.stage("chat")
		meet.createTrunks()
		chat.outbound = chat.createOutbound("chat" + stageSuffix)
		meet.restore()
		chat.restore()
		refused := func(what, method string, request proto.Message) {
			t.Helper()
			r := meet.post("chat", method, request)
			if r.code != "not_found" && (r.code != "permission_denied" || !strings.Contains(r.message, `"chat"`)) {
				t.Errorf("%s with %s: %v", method, what, r)
			}
		}
		for _, method := range c.methods() {
			for _, key := range []string{"meet", apiKey} {
				request, want := meet.validRequest(method), refusedWithoutFFmpeg[method]
				lists := proto.Size(request) == 0
				if key == "meet" && !lists {
					refused("another scope's key", method, request)
				}
				if key == "meet" && slices.Contains(operatorMethods, method) {
					want = "permission_denied"
				}
				r := meet.post(key, method, request)
				if r.code != want {
					t.Errorf("%s with the key %s: %v, want %q", method, key, r, want)
				}
				if lists {
					other := meet.post("chat", method, request)
					if other.code != want || bytes.Contains(other.body, []byte("meet-")) || want == "" && !bytes.Contains(r.body, []byte("meet-")) {
						t.Errorf("%s returns %q to %s, and %q to chat", method, r.body, key, other.body)
					}
				}
				meet.finishDispatches()
				meet.finishCalls(func(string, reply) {})
				meet.finishRooms()
				meet.finishRecordings()
				meet.restore()
			}
		}

		// These requests name chat's own room, and reach for something of meet's.
		rule := example[*livekit.SIPDispatchRuleInfo](chat)
		rule.TrunkIds = []string{meet.inbound}
		for method, request := range map[string]proto.Message{
			"RoomService/MoveParticipant":         &livekit.MoveParticipantRequest{Room: chat.room, Identity: "ann", DestinationRoom: meet.room},
			"RoomService/ForwardParticipant":      &livekit.ForwardParticipantRequest{Room: chat.room, Identity: "ann", DestinationRoom: meet.room},
			"RoomService/CreateRoom":              &livekit.CreateRoomRequest{Name: "chat-new", Egress: &livekit.RoomEgress{Room: meet.compositeRequest()}},
			"AgentDispatchService/DeleteDispatch": &livekit.DeleteAgentDispatchRequest{Room: chat.room, DispatchId: meet.createDispatch()},
			"Ingress/UpdateIngress":               &livekit.UpdateIngressRequest{IngressId: chat.createIngress(), RoomName: meet.room},
			"SIP/CreateSIPParticipant":            chat.phoneCall(meet.outbound),
			"SIP/CreateSIPDispatchRule":           &livekit.CreateSIPDispatchRuleRequest{DispatchRule: rule},
		} {
			refused("another scope's resource", method, request)
		}
		for method, request := range map[string]proto.Message{
			"RoomService/ListRooms":             &livekit.ListRoomsRequest{Names: []string{meet.room}},
			"AgentDispatchService/ListDispatch": &livekit.ListAgentDispatchRequest{Room: chat.room, DispatchId: meet.createDispatch()},
			"Egress/ListEgress":                 &livekit.ListEgressRequest{EgressId: meet.startRecording()},
			"Ingress/ListIngress":               &livekit.ListIngressRequest{IngressId: meet.createIngress()},
			"SIP/ListSIPDispatchRule":           &livekit.ListSIPDispatchRuleRequest{DispatchRuleIds: []string{meet.createRule(meet.inbound)}},
			"SIP/ListSIPInboundTrunk":           &livekit.ListSIPInboundTrunkRequest{TrunkIds: []string{meet.inbound}},
			"SIP/ListSIPOutboundTrunk":          &livekit.ListSIPOutboundTrunkRequest{TrunkIds: []string{meet.outbound}},
		} {
			if r := meet.post("chat", method, request); r.code == "" && bytes.Contains(r.body, []byte("meet-")) {
				t.Errorf("%s returns another scope's entry by its ID: %q", method, r.body)
			}
		}
		meet.finishRecordings()
		chat.ann.Stays()
	})
}
