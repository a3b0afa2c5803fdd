package integration

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/mesh/view"
	"maille/node/auth"
	"maille/proto/livekit"
)

// A backend immediately reads its own writes as long as it calls the same node, even if that node is not the Raft
// leader and does not serve the room.
func TestServerAPIReadsOwnWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 93, 20*time.Millisecond, "paris", "lyon", "brest")
		time.Sleep(5 * time.Second) // a node that has just started would cancel the drain
		_, others := c.Leader()
		entry := c.Nodes[others[0]]
		for _, serves := range []string{"entry", "another node"} {
			if serves != "entry" {
				c.setState([]*Member{entry}, view.Draining)
			}
			api := c.backend(entry.Name, &auth.Grants{RoomAdmin: true, Room: "standup", RoomList: true, RoomCreate: true, RoomRecord: true, SIPAdmin: true})
			ok := api.do
			rooms := func() []*livekit.Room {
				list := new(livekit.ListRoomsResponse)
				ok("RoomService/ListRooms", new(livekit.ListRoomsRequest), list)
				return list.Rooms
			}
			// Each step runs in a new room with the same name, which is deleted afterwards.
			for _, step := range []func(){
				func() {
					if got := rooms(); len(got) != 1 {
						t.Errorf("%s serves: rooms: %v", serves, got)
					}
				},
				func() {
					ok("RoomService/UpdateRoomMetadata", &livekit.UpdateRoomMetadataRequest{Room: "standup", Metadata: "m"}, new(livekit.Room))
					if got := rooms(); len(got) != 1 || got[0].Metadata != "m" {
						t.Errorf("%s serves: rooms: %v", serves, got)
					}
				},
				func() {
					ok("RoomService/SendData", &livekit.SendDataRequest{Room: "standup", Data: []byte("hi")}, new(livekit.SendDataResponse))
				},
				func() {
					made, list := new(livekit.AgentDispatch), new(livekit.ListAgentDispatchResponse)
					ok("AgentDispatchService/CreateDispatch", &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: "scribe"}, made)
					ok("AgentDispatchService/ListDispatch", &livekit.ListAgentDispatchRequest{Room: "standup"}, list)
					if len(list.AgentDispatches) != 1 {
						t.Errorf("%s serves: dispatches: %v", serves, list.AgentDispatches)
					}
					ok("AgentDispatchService/DeleteDispatch", &livekit.DeleteAgentDispatchRequest{Room: "standup", DispatchId: made.Id}, new(livekit.AgentDispatch))
					ok("AgentDispatchService/ListDispatch", &livekit.ListAgentDispatchRequest{Room: "standup"}, list)
					if len(list.AgentDispatches) != 0 {
						t.Errorf("%s serves: dispatches after their deletion: %v", serves, list.AgentDispatches)
					}
				},
				func() {
					info, until := new(livekit.EgressInfo), time.Now().Add(300*time.Millisecond)
					c.Net.Drop(func(from, to netip.AddrPort, _ []byte) bool { // delay the new recording's announcement on the inter-node link
						return from.Port() == linkPort && to.Port() == linkPort && time.Now().Before(until)
					})
					ok("Egress/StartTrackCompositeEgress", &livekit.TrackCompositeEgressRequest{
						RoomName: "standup", AudioTrackId: "TR_later",
						FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "standup.mp4"}},
					}, info)
					list := new(livekit.ListEgressResponse)
					ok("Egress/ListEgress", &livekit.ListEgressRequest{EgressId: info.EgressId}, list)
					if len(list.Items) != 1 {
						t.Errorf("%s serves: recordings: %v", serves, list.Items)
					}
					ok("Egress/StopEgress", &livekit.StopEgressRequest{EgressId: info.EgressId}, info)
				},
			} {
				ok("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "standup"}, new(livekit.Room))
				step()
				ok("RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: "standup"}, new(livekit.DeleteRoomResponse))
				if got := rooms(); len(got) != 0 {
					t.Errorf("%s serves: rooms after their deletion: %v", serves, got)
				}
			}

			rule, rules := new(livekit.SIPDispatchRuleInfo), new(livekit.ListSIPDispatchRuleResponse)
			ok("SIP/CreateSIPDispatchRule", &livekit.CreateSIPDispatchRuleRequest{DispatchRule: &livekit.SIPDispatchRuleInfo{
				Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: "standup"}}},
			}}, rule)
			if ok("SIP/ListSIPDispatchRule", new(livekit.ListSIPDispatchRuleRequest), rules); len(rules.Items) != 1 {
				t.Errorf("%s serves: phone rules: %v", serves, rules.Items)
			}
			ok("SIP/DeleteSIPDispatchRule", &livekit.DeleteSIPDispatchRuleRequest{SipDispatchRuleId: rule.SipDispatchRuleId}, rule)
			if ok("SIP/ListSIPDispatchRule", new(livekit.ListSIPDispatchRuleRequest), rules); len(rules.Items) != 0 {
				t.Errorf("%s serves: phone rules after their deletion: %v", serves, rules.Items)
			}
		}
	})
}

// A participant removed by a backend cannot rejoin with the same token through the node that handled the API call, even
// if the link that propagates revocations has just failed.
func TestRemovedParticipantIsRejectedImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 94, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("paris", "standup", "ann")
		time.Sleep(time.Second)
		c.Net.Drop(func(from, to netip.AddrPort, _ []byte) bool { return from.Port() == linkPort && to.Port() == linkPort })
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup"})
		api.do("RoomService/RemoveParticipant", &livekit.RoomParticipantIdentity{Room: "standup", Identity: "ann"}, new(livekit.RemoveParticipantResponse))
		again, err := c.Connect("brest", client.Options{Token: ann.Token()}, "")
		if err == nil {
			again.Close()
			t.Error("she is back with the token that was revoked")
		}
	})
}

// linkPort is the port on which nodes accept inter-node links.
const linkPort = 7883
