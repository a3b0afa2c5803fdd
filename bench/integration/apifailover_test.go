package integration

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/fasttest"
	"maille/node/auth"
	"maille/proto/livekit"
)

func (c *Cluster) adminOf(entry, room string) *backend {
	return c.backend(entry, &auth.Grants{RoomAdmin: true, Room: room, RoomList: true, RoomRecord: true})
}

// A node has failed, but placement has not removed it yet. The other nodes answer read requests within 3 s, whether or
// not they share a room with the failed node. Writes that need the failed node return an error that names it.
func TestServerAPIAfterANodeFails(t *testing.T) {
	for _, tt := range fasttest.Sample(2, []struct {
		name   string
		leader bool
		fail   func(*Cluster, string)
	}{
		{"follower is killed", false, (*Cluster).Crash},
		{"leader vanishes", true, (*Cluster).Kill},
		{"leader is killed", true, (*Cluster).Crash},
		{"follower vanishes", false, (*Cluster).Kill},
	}) {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 74, 20*time.Millisecond, "paris", "lyon", "brest")
				dead, healthy := c.Leader()
				if !tt.leader {
					dead, healthy[0] = healthy[0], dead
				}
				c.Join(dead, "alone", "ann")
				c.Join(dead, "shared", "ann")
				c.Join(healthy[0], "shared", "bob")
				time.Sleep(time.Second)
				tt.fail(c, dead)
				for failedAt, round := time.Now(), 0; time.Since(failedAt) < 20*time.Second; round++ {
					for _, room := range []string{"alone", "shared"} {
						api := c.adminOf(healthy[round%2], room)
						expect := func(method string, request, answer proto.Message, codes ...string) {
							t.Helper()
							startedAt := time.Now()
							code := api.call(method, request, answer)
							blamed := code != "unavailable" || strings.HasPrefix(api.lastMessage, "node "+dead+" ")
							if took := time.Since(startedAt); took > 3*time.Second || !slices.Contains(codes, code) || !blamed {
								t.Fatalf("%s of %q, %v after %s failed: %q after %v: %s", method, room, startedAt.Sub(failedAt), dead, code, took, api.lastMessage)
							}
						}
						list, rooms := new(livekit.ListParticipantsResponse), new(livekit.ListRoomsResponse)
						expect("RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: room}, list, "")
						if room == "shared" && !slices.ContainsFunc(list.Participants, func(p *livekit.ParticipantInfo) bool { return p.Identity == "bob" }) {
							t.Fatalf("bob is not among %v", list.Participants)
						}
						if expect("RoomService/ListRooms", new(livekit.ListRoomsRequest), rooms, ""); len(rooms.Rooms) != 2 {
							t.Fatalf("rooms: %v", rooms.Rooms)
						}
						expect("RoomService/GetParticipant", &livekit.RoomParticipantIdentity{Room: room, Identity: "eve"}, new(livekit.ParticipantInfo), "not_found")
						expect("RoomService/RemoveParticipant", &livekit.RoomParticipantIdentity{Room: room, Identity: "ann"}, new(livekit.RemoveParticipantResponse), "unavailable", "not_found")
						if !tt.leader || time.Since(failedAt) > 10*time.Second { // this call needs a leader, and election time is random
							expect("RoomService/UpdateRoomMetadata", &livekit.UpdateRoomMetadataRequest{Room: room, Metadata: "m"}, new(livekit.Room), "")
						}
						expect("Egress/ListEgress", &livekit.ListEgressRequest{RoomName: room}, new(livekit.ListEgressResponse), "")
						expect("AgentDispatchService/ListDispatch", &livekit.ListAgentDispatchRequest{Room: room}, new(livekit.ListAgentDispatchResponse), "")
					}
					time.Sleep(500 * time.Millisecond)
				}
			})
		})
	}
}

// A node that is only partitioned from the node handling the API call is still serving its participants, so the API
// must not report its room as empty.
func TestServerAPIDistinguishesPartitionFromFailure(t *testing.T) {
	for name, cut := range map[string][]string{"one path": {"paris"}, "isolated": {"paris", "lyon"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 75, 20*time.Millisecond, "paris", "lyon", "brest")
				c.Join("paris", "standup", "ann")
				time.Sleep(time.Second)
				c.withoutDetours()
				for _, region := range cut {
					c.Net.Cut("brest", region)
				}
				api := c.adminOf("brest", "standup")
				for range 4 {
					if code := api.call("RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: "standup"}, new(livekit.ListParticipantsResponse)); code != "unavailable" {
						t.Fatalf("ListParticipants: %q", code)
					}
					if code := api.call("RoomService/ListRooms", new(livekit.ListRoomsRequest), new(livekit.ListRoomsResponse)); code != "unavailable" {
						t.Fatalf("ListRooms: %q", code)
					}
				}
			})
		})
	}
}
