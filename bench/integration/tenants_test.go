package integration

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/config"
	"maille/placement"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// joinStatus returns the HTTP status and body with which a node answers /rtc/validate, and checks that a join agrees.
func (c *Cluster) joinStatus(entry, token string) (int, string) {
	c.t.Helper()
	status, body := c.get(entry, "/rtc/validate?access_token="+token)
	if _, err := c.Connect(entry, client.Options{Token: token}, ""); (err == nil) != (status == http.StatusOK) {
		c.t.Errorf("validate returned %d %s, and the join %v", status, body, err)
	}
	return status, body
}

func (c *Cluster) wantJoin(what, entry, token string, want int) {
	c.t.Helper()
	if status, body := c.joinStatus(entry, token); status != want {
		c.t.Errorf("%s: %d %s, want %d", what, status, body, want)
	}
}

// refreshed returns the latest token that a client has received, and its claims. It does not verify the signature.
func (p *Client) refreshed(t *testing.T) (string, *auth.Claims) {
	t.Helper()
	p.Wait("a refreshed token", func() bool { return p.Token() != "" })
	token, claims := p.Token(), new(auth.Claims)
	payload, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	check(t, err)
	check(t, json.Unmarshal(payload, claims))
	if strings.Contains(string(payload), `"sip"`) {
		t.Errorf("a refreshed token has SIP grants: %s", payload)
	}
	return token, claims
}

// Concurrent requests for large rooms stop at their share, and ordinary meetings are unaffected.
func TestLargeRoomsLeaveSpaceForOrdinaryOnes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 340, 0, "paris")
		large := strings.Repeat("m", 512<<10)
		setMetadata := func(room, metadata string) string {
			host := c.backend("paris", &auth.Grants{RoomAdmin: true, Room: room})
			return host.call("RoomService/UpdateRoomMetadata", &livekit.UpdateRoomMetadataRequest{Room: room, Metadata: metadata}, new(livekit.Room))
		}
		api := c.backend("paris", &auth.Grants{RoomCreate: true, RoomList: true})
		const rooms, fit = 70, 63
		codes := make([]string, rooms)
		var wg sync.WaitGroup
		for i := range rooms {
			api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: fmt.Sprint("large-", i)}, new(livekit.Room))
			if i < 55 {
				codes[i] = setMetadata(fmt.Sprint("large-", i), large)
			}
		}
		for i := 55; i < rooms; i++ {
			wg.Go(func() { codes[i] = setMetadata(fmt.Sprint("large-", i), large) })
		}
		wg.Wait()
		if refused := slices.DeleteFunc(codes, func(code string) bool { return code != "resource_exhausted" }); len(refused) != rooms-fit {
			t.Errorf("%d updates were refused, want %d", len(refused), rooms-fit)
		}
		if !slices.ContainsFunc(c.Status("paris").Problems, func(p *adminpb.Problem) bool { return strings.Contains(p.Text, "large metadata") }) {
			t.Error("status does not warn")
		}
		if ratio := c.Metrics("paris")[`maille_store_quota_ratio{table="large_rooms"}`]; ratio < 0.9 {
			t.Errorf("the metric is %v", ratio)
		}
		c.Join("paris", "standup", "ann")
		if code := setMetadata("standup", `{"recording": true}`) + setMetadata("large-0", "short") + setMetadata("standup", large); code != "" {
			t.Errorf("a small update, shrinking, or using the freed space: %s", code)
		}

		updates := 0
		for ; updates < 20 && setMetadata("standup", large) == ""; updates++ {
		}
		if updates == 20 || setMetadata("large-0", "still works") != "" {
			t.Errorf("%d large updates in a burst, or they affect another room", updates)
		}
	})
}

// Rooms and participants that exceed the size of a message between nodes are still listed and synced.
func TestListsLargerThanAMessage(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 341, 0, "paris", "lyon")
		grants := &auth.Grants{RoomCreate: true, RoomList: true, RoomAdmin: true, Room: "standup"}
		paris, lyon := c.backend("paris", grants), c.backend("lyon", grants)
		large := strings.Repeat("m", 512<<10)
		for i := range 9 {
			paris.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: fmt.Sprint("large-", i), Metadata: large}, new(livekit.Room))
			_ = c.Join("paris", fmt.Sprint("large-", i), "ann").Close()
		}
		rooms := new(livekit.ListRoomsResponse)
		lyon.do("RoomService/ListRooms", new(livekit.ListRoomsRequest), rooms)
		if len(rooms.Rooms) != 9 || rooms.Rooms[8].Metadata != large {
			t.Errorf("%d rooms are listed, or their metadata is missing", len(rooms.Rooms))
		}

		// The participants are hidden, so that they do not have to receive each other.
		const participants = 36
		for i := range participants {
			claims := defaultClaims(fmt.Sprint("large-", i), "standup")
			claims.Metadata, claims.Attributes = large[:60<<10], map[string]string{"avatar": large[:60<<10]}
			claims.Video.Hidden = true
			c.JoinAs("paris", claims)
		}
		time.Sleep(time.Second)
		listed := func() int {
			got := new(livekit.ListParticipantsResponse)
			lyon.do("RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: "standup"}, got)
			return len(got.Participants)
		}
		if n := listed(); n != participants {
			t.Errorf("%d participants are listed, want %d", n, participants)
		}
		c.Join("lyon", "standup", "bob")
		// Lyon now lists its own roster. The link needs seconds for the deltas of these joins and for the snapshot.
		c.waitFor(10*time.Second, "Lyon's roster", func() bool {
			time.Sleep(time.Second)
			return listed() == participants+1
		})
	})
}

func TestRegionLimitIsNeverLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 342, 5*time.Millisecond, func(cfg *config.Config) {
			cfg.Room.Presets = config.RoomPresets{"sovereign": {Tags: map[string]string{"maille.regions": "paris"}}}
		}, "paris", "lyon")
		token := func(room, preset, roomConfig string) string {
			claims := defaultClaims("ann", room)
			claims.RoomPreset, claims.RoomConfig = preset, []byte(roomConfig)
			return c.Token(claims)
		}
		for _, malformed := range []string{
			`{"emptyTimeout": "soon", "tags": {"maille.regions": "paris"}}`, `{"tags": {"maille.regions": ["paris"]}}`,
			`{"tags": {"maille.regions": ","}}`, `{"tags": {"maille.regions": "paris;lyon"}}`, `{"tags": {"maille.region": "paris"}}`,
		} {
			c.wantJoin(malformed, "lyon", token("malformed", "", malformed), http.StatusUnauthorized)
		}
		c.wantJoin("null", "lyon", token("open", "", "null"), http.StatusOK)
		c.wantJoin("disjoint from the preset", "lyon", token("disjoint", "sovereign", `{"tags": {"maille.regions": "lyon"}}`), http.StatusBadRequest)
		inParis := func(room string) {
			t.Helper()
			if serving := c.Show("paris", room).Room.Serving; len(serving) != 1 || serving[0].Region != "paris" {
				t.Errorf("%s is served by %v", room, serving)
			}
		}
		for room, regions := range map[string]string{"wider": "paris,lyon", "empty": ""} {
			c.wantJoin(room, "lyon", token(room, "sovereign", `{"tags": {"maille.regions": "`+regions+`"}}`), http.StatusOK)
			inParis(room)
		}

		api := c.backend("lyon", &auth.Grants{RoomCreate: true, RoomAdmin: true, Room: "secret", DestinationRoom: "open"})
		if code := api.call("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "secret", Tags: map[string]string{"maille.regions": " "}}, new(livekit.Room)); code != "invalid_argument" {
			t.Errorf("CreateRoom with a malformed limit: %q", code)
		}
		api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "secret", RoomPreset: "sovereign"}, new(livekit.Room))
		bob := c.Join("lyon", "secret", "bob")
		own, _ := bob.refreshed(t)
		time.Sleep(time.Second)
		move := &livekit.MoveParticipantRequest{Room: "secret", Identity: "bob", DestinationRoom: "open"}
		if code := api.call("RoomService/MoveParticipant", move, new(livekit.MoveParticipantResponse)); code != "failed_precondition" {
			t.Fatalf("moving into a room in Lyon: %q", code)
		}
		move.DestinationRoom = "breakout"
		c.backend("lyon", &auth.Grants{RoomAdmin: true, Room: "secret", DestinationRoom: "breakout"}).do("RoomService/MoveParticipant", move, new(livekit.MoveParticipantResponse))
		time.Sleep(time.Second)
		for room, token := range map[string]string{"secret": own, "breakout": bob.Token()} {
			timeout := placement.CloseCommand(&meshpb.Room{Name: room, Epoch: c.Show("paris", room).Room.Epoch})
			_, err := c.Nodes["lyon"].Node.Placement().Submit(t.Context(), timeout)
			check(t, err)
			time.Sleep(time.Second)
			c.wantJoin("reopening "+room, "lyon", token, http.StatusOK)
			inParis(room)
		}
	})
}

func TestRemovedWhileAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 343, 5*time.Millisecond, "paris", "lyon")
		c.Join("lyon", "standup", "host")
		remove := func(room, identity string, ts int64) {
			t.Helper()
			q := &livekit.RoomParticipantIdentity{Room: room, Identity: identity, RevokeTokenTs: ts}
			if code := c.backend("lyon", &auth.Grants{RoomAdmin: true, Room: room}).call("RoomService/RemoveParticipant", q, new(livekit.RemoveParticipantResponse)); code != "not_found" {
				t.Errorf("removing %s: %q", identity, code)
			}
			time.Sleep(2 * time.Second)
		}
		for _, node := range []string{"paris", "lyon"} {
			identity := "eve-" + node
			old := c.Token(defaultClaims(identity, "standup"))
			eve, err := c.Connect(node, client.Options{Token: old}, "")
			check(t, err)
			refreshed, _ := eve.refreshed(t)
			_ = eve.Close()
			time.Sleep(2 * time.Second)
			remove("standup", identity, 0)
			c.wantJoin("the old token", "lyon", old, http.StatusUnauthorized)
			c.wantJoin("the refreshed token", "paris", refreshed, http.StatusUnauthorized)
			readmitted := c.Token(defaultClaims(identity, "standup"))
			remove("standup", identity, 0)
			c.wantJoin("a new token", "lyon", readmitted, http.StatusOK)
		}

		stranger, banned := c.Token(defaultClaims("stranger", "standup")), c.Token(defaultClaims("banned", "closed"))
		remove("standup", "stranger", 0)
		c.wantJoin("a participant who had never joined", "paris", stranger, http.StatusOK)
		remove("closed", "banned", time.Now().Unix())
		c.wantJoin("revoke_token_ts for a closed room", "paris", banned, http.StatusUnauthorized)
	})
}

func TestTokensFromANodeCarryNoRightsOverOtherRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 344, 0, "paris")
		all := auth.Grants{
			RoomJoin: true, Room: "standup", RoomAdmin: true, RoomCreate: true, RoomList: true, RoomRecord: true, IngressAdmin: true,
			Agent: true, Recorder: true, SIPAdmin: true, SIPCall: true, DestinationRoom: "board",
		}
		ann := c.JoinAs("paris", &auth.Claims{Identity: "ann", Video: &all})
		want := func(what string, grants auth.Grants) {
			t.Helper()
			if _, claims := ann.refreshed(t); !reflect.DeepEqual(*claims.Video, grants) || claims.Key != apiKey {
				t.Errorf("%s: issued by %q with %+v", what, claims.Key, *claims.Video)
			}
		}
		want("the refreshed token", auth.Grants{RoomJoin: true, Room: "standup", RoomAdmin: true, Recorder: true})
		time.Sleep(time.Second)
		api := c.backend("paris", &all)
		api.do("RoomService/MoveParticipant", &livekit.MoveParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "board"}, new(livekit.MoveParticipantResponse))
		time.Sleep(time.Second)
		want("the token for the other room", auth.Grants{RoomJoin: true, Room: "board", Recorder: true})

		c.JoinAs("paris", &auth.Claims{Identity: "recorder", Video: &auth.Grants{RoomJoin: true, Room: "standup", Recorder: true}})
		time.Sleep(time.Second)
		info := new(livekit.ParticipantInfo)
		api.do("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{Room: "standup", Identity: "recorder", Permission: &livekit.ParticipantPermission{Agent: true}}, info)
		if info.Permission.Agent || !info.Permission.Recorder {
			t.Errorf("a host has changed what a participant is: %v", info.Permission)
		}
	})
}

func TestOverloadedNodesRefuseOnlyNewWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 345, 5*time.Millisecond, "paris", "lyon")
		load := func(paris, lyon int32) {
			c.Nodes["paris"].CPU.Store(paris)
			c.Nodes["lyon"].CPU.Store(lyon)
			time.Sleep(15 * time.Second)
		}
		token := func(room, identity string) string { return c.Token(defaultClaims(identity, room)) }
		ann := c.Join("paris", "standup", "ann")
		load(92, 92)
		c.wantJoin("a new room", "paris", token("retro", "ann"), http.StatusServiceUnavailable)
		if n := c.Status("paris").RoomsTotal; n != 1 {
			t.Errorf("%d rooms: a refused room was created", n)
		}
		bob := c.Join("paris", "standup", "bob")
		load(100, 92)
		c.wantJoin("through an overloaded node", "paris", token("standup", "cat"), http.StatusOK)
		if nodes := c.Show("paris", "standup").Nodes; len(nodes) != 2 || len(nodes[0].Participants) != 1 {
			t.Errorf("Lyon does not serve the new participant: %v", nodes)
		}
		load(100, 100)
		c.wantJoin("a new participant", "lyon", token("standup", "dan"), http.StatusServiceUnavailable)
		ann.Resume()
		refreshed, _ := bob.refreshed(t)
		_ = bob.Close()
		c.wantJoin("a full reconnect", "paris", refreshed, http.StatusOK)
	})
}

func TestScopedKeysJoinOnlyTheirRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key, secret = "meet", "another-secret-of-32-bytes-or-more"
		c := StartWith(t, 346, 0, func(cfg *config.Config) {
			cfg.Keys[key] = secret
			cfg.Scopes = config.Scopes{{Name: "meet", Keys: []string{key}, Rooms: []string{"meet-*"}, MaxRooms: 2, MaxParticipants: 1}}
		}, "paris")
		token := func(claims *auth.Claims) string {
			token, err := auth.Mint(key, secret, claims, time.Hour)
			check(t, err)
			return token
		}
		c.Join("paris", "other", "ann")
		foreign := token(defaultClaims("ann", "other"))
		c.wantJoin("another application's room", "paris", foreign, http.StatusForbidden)

		ann, err := c.Connect("paris", client.Options{Token: token(defaultClaims("ann", "meet-1"))}, "")
		check(t, err)
		if _, claims := ann.refreshed(t); claims.Key != key {
			t.Errorf("the refreshed token was issued by %q", claims.Key)
		}
		time.Sleep(time.Second)
		if _, err := c.Connect("paris", client.Options{Token: token(defaultClaims("bob", "meet-1"))}, ""); err == nil {
			t.Error("max_participants does not apply")
		}
		operator := c.backend("paris", &auth.Grants{RoomCreate: true, RoomAdmin: true, Room: "meet-1", DestinationRoom: "other"})
		move := &livekit.MoveParticipantRequest{Room: "meet-1", Identity: "ann", DestinationRoom: "other"}
		if code := operator.call("RoomService/MoveParticipant", move, new(livekit.MoveParticipantResponse)); code != "permission_denied" {
			t.Errorf("moving a participant out of its scope: %q", code)
		}

		var wg sync.WaitGroup
		for i := range 8 {
			api := c.backend("paris", &auth.Grants{RoomCreate: true})
			wg.Go(func() {
				api.call("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: fmt.Sprint("meet-burst-", i), MaxParticipants: 50}, new(livekit.Room))
			})
		}
		wg.Wait()
		c.wantJoin("beyond max_rooms", "paris", token(defaultClaims("ann", "meet-3")), http.StatusServiceUnavailable)
		api, list := c.backend("paris", nil), new(livekit.ListRoomsResponse)
		api.token = token(&auth.Claims{Video: &auth.Grants{RoomList: true}})
		api.do("RoomService/ListRooms", new(livekit.ListRoomsRequest), list)
		if len(list.Rooms) != 2 || list.Rooms[1].MaxParticipants != 1 {
			t.Errorf("the scope's rooms: %v", list.Rooms)
		}
		if api.do("RoomService/ListRooms", &livekit.ListRoomsRequest{Names: []string{"other"}}, list); len(list.Rooms) > 0 {
			t.Errorf("by name: %v", list.Rooms)
		}
	})
}
