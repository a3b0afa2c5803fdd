package integration

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/config"
	"maille/placement"
	"maille/proto/livekit"
)

func withoutAutoCreate(cfg *config.Config) { cfg.Room.AutoCreate.Off = true }

func (c *Cluster) createRoom(node string, q *livekit.CreateRoomRequest) *livekit.Room {
	c.t.Helper()
	r := new(livekit.Room)
	c.backend(node, &auth.Grants{RoomCreate: true}).do("RoomService/CreateRoom", q, r)
	return r
}

func (c *Cluster) listRooms(node string) []*livekit.Room {
	c.t.Helper()
	list := new(livekit.ListRoomsResponse)
	c.backend(node, &auth.Grants{RoomList: true}).do("RoomService/ListRooms", new(livekit.ListRoomsRequest), list)
	return list.Rooms
}

func (c *Cluster) wantRooms(node string, want int) {
	c.t.Helper()
	if rooms := c.listRooms(node); len(rooms) != want {
		c.t.Errorf("%s has the rooms %v, want %d", node, rooms, want)
	}
}

// Only CreateRoom and a token with roomCreate create a room. Neither a participant's token nor a host's does.
func TestAutoCreateOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 351, 20*time.Millisecond, withoutAutoCreate, "paris", "lyon", "brest")
		leader, others := c.Leader()
		token := c.Token(defaultClaims("eve", "unknown"))
		for _, node := range []string{leader, others[0]} {
			if status, body := c.joinStatus(node, token); status != http.StatusNotFound || !strings.Contains(body, "requested room does not exist") {
				t.Errorf("a join through %s: %d %s", node, status, body)
			}
		}
		if _, err := c.Connect(leader, client.Options{Token: token, Single: true}, ""); err == nil || !strings.Contains(err.Error(), "HTTP 404") {
			t.Errorf("a join at /rtc/v1: %v", err)
		}
		if status, body := c.offerAsOBS(leader, "unknown"); status != http.StatusNotFound {
			t.Errorf("WHIP: %d %s", status, body)
		}

		c.createRoom(others[0], &livekit.CreateRoomRequest{Name: "standup"})
		ann := c.joinMigratable(others[1], "ann")
		host := c.backend(leader, &auth.Grants{RoomAdmin: true, Room: "standup", DestinationRoom: "unknown"})
		for method, code := range map[string]string{
			"move": host.call("RoomService/MoveParticipant",
				&livekit.MoveParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "unknown"}, new(livekit.MoveParticipantResponse)),
			"forward": host.call("RoomService/ForwardParticipant",
				&livekit.ForwardParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "unknown"}, new(livekit.ForwardParticipantResponse)),
			"dispatch": c.adminOf(leader, "unknown").call("AgentDispatchService/CreateDispatch",
				&livekit.CreateAgentDispatchRequest{Room: "unknown", AgentName: "notes"}, new(livekit.AgentDispatch)),
		} {
			if code != "not_found" {
				t.Errorf("%s: %q, want not_found", method, code)
			}
		}
		ann.Stays()
		c.wantRooms(leader, 1)

		refreshed, _ := ann.refreshed(t)
		c.backend(leader, &auth.Grants{RoomCreate: true}).do("RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: "standup"}, new(livekit.DeleteRoomResponse))
		if _, err := c.Connect(others[0], client.Options{Token: refreshed}, ""); err == nil {
			t.Error("a reconnect to a deleted room succeeded")
		}
		time.Sleep(time.Second)
		c.wantJoin("a reconnect to a deleted room", others[0], refreshed, http.StatusNotFound)
		if _, err := c.Nodes[others[0]].Node.Placement().Join(t.Context(), placement.Request{Room: "standup", Existing: true}); !errors.Is(err, placement.ErrNotFound) {
			t.Errorf("the leader's answer to a node that still knows the room: %v", err)
		}
		c.wantRoomDeleted(leader, ann)
		c.wantRooms(leader, 0)

		c.JoinAs(others[0], &auth.Claims{Identity: "bob", Video: &auth.Grants{RoomJoin: true, RoomCreate: true, Room: "own"}})
		c.wantRooms(leader, 1)
	})
}

// A node that has not applied a new room admits participants, and they survive the loss of their node.
func TestCreatedRoomIsJoinableEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 352, 100*time.Millisecond, withoutAutoCreate, "paris", "lyon", "brest")
		leader, others := c.Leader()
		created := c.createRoom(leader, &livekit.CreateRoomRequest{Name: "standup"})
		if status, body := c.get(others[0], "/rtc/validate?access_token="+c.Token(defaultClaims("ann", "standup"))); status != http.StatusOK {
			t.Errorf("validate: %d %s", status, body)
		}
		ann := c.joinMigratable(leader, "ann")
		if sid := ann.Join().Room.Sid; sid != created.Sid {
			t.Errorf("ann is in %s, want %s", sid, created.Sid)
		}
		ann.refreshed(t)
		c.Kill(leader)
		time.Sleep(2 * time.Second) // let the other nodes detect the failure
		c.resumeVia(others[0], ann)
		// A new participant needs a leader, and at this latency an election can outlast a join.
		c.waitFor(time.Minute, "a new leader", func() bool { return slices.Contains(others, c.Status(others[1]).Leader) })
		bob := c.Join(others[1], "standup", "bob")
		bob.Wait("ann", func() bool { return bob.Participants()["ann"].GetSid() == ann.Join().Participant.Sid })
		c.wantJoin("an unknown room", others[1], c.Token(defaultClaims("eve", "unknown")), http.StatusNotFound)
		ann.Drop()
	})
}

// Without a quorum, CreateRoom opens a provisional room that other nodes find. A join still opens no room.
func TestAutoCreateOffWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 353, 20*time.Millisecond, withoutAutoCreate, "paris", "lyon", "brest", "lille", "nice")
		away := []string{"node-brest", "node-lille", "node-nice"}
		for _, node := range away {
			c.Net.Isolate(node)
		}
		waitQuorumLoss()
		c.wantJoin("an unknown room", "lyon", c.Token(defaultClaims("eve", "unknown")), http.StatusServiceUnavailable)
		c.createRoom("paris", &livekit.CreateRoomRequest{Name: "standup", Metadata: "agenda"})
		time.Sleep(35 * time.Second) // longer than a provisional room that a join has opened stays empty
		all := map[string]*Client{"ann": c.Join("lyon", "standup", "ann"), "bob": c.Join("paris", "standup", "bob")}
		waitAllVisible(all)
		if got := all["ann"].Join().Room.Metadata; got != "agenda" {
			t.Errorf("the room in Lyon has the metadata %q", got)
		}
		for _, node := range away {
			c.Net.Rejoin(node)
		}
		time.Sleep(30 * time.Second)
		checkConnected(all)
		checkSingleRoom(c, "standup")
		c.wantRooms("nice", 1)
	})
}

// A scope overrides the setting in both directions, and a phone call creates no room.
func TestAutoCreateByScope(t *testing.T) {
	for _, off := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := StartWith(t, 359, 0, func(cfg *config.Config) {
				enableSIP(cfg)
				cfg.Room.AutoCreate.Off = off
				cfg.Scopes = config.Scopes{
					{Name: "open", Keys: []string{"open"}, Rooms: []string{"open-*"}, AutoCreate: new(true)},
					{Name: "closed", Keys: []string{"closed"}, Rooms: []string{"standup"}, AutoCreate: new(false)},
				}
			}, "paris")
			c.Join("paris", "open-1", "ann")
			c.wantJoin("the closed scope", "paris", c.Token(defaultClaims("eve", "standup")), http.StatusNotFound)
			api := c.backend("paris", phoneGrants)
			if code := dialOut(api, api.trunk(c.carrier("paris").address, carrierPassword)); code != "not_found" {
				t.Errorf("a call from an unknown room: %q, %s", code, api.lastMessage)
			}
			c.wantRooms("paris", 1)
		})
	}
}

// A new leader has not applied the rooms that its predecessor created last. It must not deny them, because clients do
// not retry after a 404.
func TestNewLeaderDoesNotDenyRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 360, 100*time.Millisecond, withoutAutoCreate, "paris", "lyon", "brest")
		leader, others := c.Leader()
		c.createRoom(leader, &livekit.CreateRoomRequest{Name: "standup"})
		c.Kill(leader)
		var successor string
		for successor == "" {
			time.Sleep(20 * time.Millisecond)
			for _, node := range others {
				if c.Metrics(node)["maille_raft_is_leader"] == 1 {
					successor = node
				}
			}
		}
		c.wantJoin("the room", successor, c.Token(defaultClaims("ann", "standup")), http.StatusOK)
	})
}
