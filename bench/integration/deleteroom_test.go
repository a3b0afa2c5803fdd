package integration

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

func (c *Cluster) deleteRoom(node, room string) {
	c.t.Helper()
	c.backend(node, &auth.Grants{RoomCreate: true}).do("RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: room}, new(livekit.DeleteRoomResponse))
}

// wantRoomDeleted checks that livekit-client is told about the deletion when it resumes and when it reconnects fully.
func (c *Cluster) wantRoomDeleted(node string, p *Client) {
	c.t.Helper()
	for _, after := range []*client.Client{p.Client, nil} {
		messages := make(chan *livekit.SignalResponse, 100)
		_, _ = c.Connect(node, client.Options{ // the error depends on how far the client gets before the socket closes
			Token: p.Token(), SDK: livekit.ClientInfo_JS, After: after, OnSignal: func(m *livekit.SignalResponse) { messages <- m },
		}, "")
		time.Sleep(time.Second)
		if len(messages) != 2 || (<-messages).GetLeave() != nil || (<-messages).GetLeave().GetReason() != livekit.DisconnectReason_ROOM_DELETED {
			c.t.Errorf("resume=%v through %s: want a response, and then ROOM_DELETED", after != nil, node)
		}
	}
}

func TestDeletedRoomsNameIsFreeImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 441, 100*time.Millisecond, "paris", "lyon", "brest")
		leader, others := c.Leader()
		ann := c.joinMigratable(others[0], "ann")
		token, _ := ann.refreshed(t)
		c.deleteRoom(leader, "standup")
		c.wantRooms(others[0], 0)
		bob := c.Join(others[0], "standup", "bob")
		if bob.Join().Room.Sid == ann.Join().Room.Sid {
			t.Error("bob joined the deleted room")
		}
		ann.Ends("ROOM_DELETED DISCONNECT")
		c.wantRoomDeleted(others[1], ann)
		c.wantJoin("another SDK's reconnect", others[0], token, http.StatusNotFound)
		bob.Stays()
	})
}

// After 25 s the leader has removed the partitioned node from the room. After 70 s the room has timed out, and the one
// that is deleted is its successor.
func TestHealedPartitionKeepsRoomDeleted(t *testing.T) {
	for _, duration := range []time.Duration{25 * time.Second, 70 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := Start(t, 442, 20*time.Millisecond, "paris", "lyon", "brest")
			ann := c.joinMigratable("paris", "ann")
			time.Sleep(5 * time.Second)
			c.Net.Cut("node-paris", "node-lyon")
			c.Net.Cut("node-paris", "node-brest")
			time.Sleep(duration)
			c.createRoom("lyon", &livekit.CreateRoomRequest{Name: "standup"})
			c.deleteRoom("lyon", "standup")
			c.Net.Heal("node-paris", "node-lyon")
			c.Net.Heal("node-paris", "node-brest")
			time.Sleep(20 * time.Second)
			ann.Ends("ROOM_DELETED DISCONNECT")
			c.wantRoomDeleted("brest", ann)
			c.wantRooms("lyon", 0)
		})
	}
}

// The partitioned node has seen neither the room nor its deletion.
func TestReconnectBehindPartitionKeepsRoomDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 443, 20*time.Millisecond, "paris", "lyon", "brest")
		time.Sleep(5 * time.Second)
		c.Net.Cut("node-paris", "node-lyon")
		c.Net.Cut("node-paris", "node-brest")
		waitQuorumLoss()
		token, _ := c.Join("lyon", "standup", "ann").refreshed(t)
		c.deleteRoom("lyon", "standup")
		ann, err := c.Connect("paris", client.Options{Token: token}, "")
		check(t, err)
		c.Net.Heal("node-paris", "node-lyon")
		c.Net.Heal("node-paris", "node-brest")
		time.Sleep(20 * time.Second)
		ann.Ends("ROOM_DELETED DISCONNECT")
		c.wantRooms("lyon", 0)
	})
}

// A client whose WebSocket fails asks /rtc/validate for the cause, and the network may have returned in between. After
// a 404, it would give up without learning that the room was deleted.
func TestValidateAgreesWithTheSocketAboutADeletedRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 445, 20*time.Millisecond, "paris", "lyon", "brest")
		token, claims := c.Join("paris", "standup", "ann").refreshed(t)
		c.deleteRoom("paris", "standup")
		resume := "&reconnect=1&sid=" + claims.Session.Sid
		for query, want := range map[string]int{
			"&sdk=js" + resume: http.StatusOK,
			"&sdk=js":          http.StatusOK,
			"&sdk=go" + resume: http.StatusOK,
			"&sdk=go":          http.StatusNotFound,
		} {
			for _, node := range []string{"paris", "lyon"} {
				if status, body := c.get(node, "/rtc/validate?access_token="+token+query); status != want {
					t.Errorf("%s through %s: %d %s, want %d", query, node, status, body, want)
				}
			}
		}
	})
}

func TestMissedMoveOutlivesDeletedRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 444, 0, "paris")
		token, _ := c.joinMigratable("paris", "ann").refreshed(t)
		c.backend("paris", &auth.Grants{RoomAdmin: true, Room: "standup", DestinationRoom: "main"}).do("RoomService/MoveParticipant",
			&livekit.MoveParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "main"}, new(livekit.MoveParticipantResponse))
		c.deleteRoom("paris", "standup")
		if status, body := c.get("paris", "/rtc/validate?access_token="+token); status != http.StatusOK {
			t.Errorf("validate returned %d %s, at which a client gives up", status, body)
		}
		ann, err := c.Connect("paris", client.Options{Token: token}, "")
		if check(t, err); ann.Join().Room.Name != "main" {
			t.Errorf("ann is in %v", ann.Join().Room)
		}
	})
}
