package integration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// backend is a client of one node's server API, like the backend of a meeting application.
type backend struct {
	c           *Cluster
	url         string
	token       string
	http        http.Client
	lastMessage string // message of the last error
	meta        map[string]string
}

func (c *Cluster) backend(node string, grants *auth.Grants) *backend {
	return &backend{
		c: c, url: fmt.Sprintf("http://%s:7880/twirp/livekit.", c.Nodes[node].Host.IP()), token: c.Token(&auth.Claims{Video: grants}),
		http: http.Client{Transport: c.httpTransport(node)},
	}
}

// call invokes an API method and returns the Twirp error code, or "" on success.
func (b *backend) call(method string, request, response proto.Message) (code string) {
	b.c.t.Helper()
	body, err := proto.Marshal(request)
	check(b.c.t, err)
	r, err := http.NewRequestWithContext(b.c.t.Context(), http.MethodPost, b.url+method, bytes.NewReader(body))
	check(b.c.t, err)
	r.Header.Set("Content-Type", "application/protobuf")
	r.Header.Set("Authorization", "Bearer "+b.token)
	res, err := b.http.Do(r)
	check(b.c.t, err)
	defer res.Body.Close()
	body, err = io.ReadAll(res.Body)
	check(b.c.t, err)
	if res.StatusCode == http.StatusOK {
		check(b.c.t, proto.Unmarshal(body, response))
		return ""
	}
	var e struct {
		Code, Msg string
		Meta      map[string]string
	}
	if err := json.Unmarshal(body, &e); err != nil {
		b.c.t.Fatalf("%s: %q: %v", method, body, err)
	}
	b.c.t.Logf("%s: %s: %s", method, e.Code, e.Msg)
	b.lastMessage, b.meta = e.Msg, e.Meta
	return e.Code
}

// do is like call but fails the test on error.
func (b *backend) do(method string, request, response proto.Message) {
	b.c.t.Helper()
	if code := b.call(method, request, response); code != "" {
		b.c.t.Fatalf("%s: %s: %s", method, code, b.lastMessage)
	}
}

// roomObserver records the room and participant updates that a client receives.
type roomObserver struct {
	mu           sync.Mutex // guards all below
	participants map[string]*livekit.ParticipantInfo
	room         *livekit.Room
}

func (k *roomObserver) onSignal(m *livekit.SignalResponse) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if u := m.GetRoomUpdate(); u != nil {
		k.room = u.Room
	}
	for _, p := range m.GetUpdate().GetParticipants() {
		if k.participants == nil {
			k.participants = make(map[string]*livekit.ParticipantInfo)
		}
		k.participants[p.Identity] = p
	}
}

func (k *roomObserver) participant(identity string) *livekit.ParticipantInfo {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.participants[identity]
}

func (k *roomObserver) metadata() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.room.GetMetadata()
}

// A backend manages a room through a node that does not serve it: ann is in Paris, bob is in Lyon, and every API call
// goes to Brest.
func TestServerAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 91, 20*time.Millisecond, "paris", "lyon", "brest")
		var seen roomObserver
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: seen.onSignal})
		bob := c.Join("lyon", "standup", "bob")
		audio := ann.PublishAudio(20)
		bob.WaitPackets(audio.Info.Sid, 10)
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", RoomList: true, RoomCreate: true})
		ok := func(method string, request, response proto.Message) {
			t.Helper()
			api.do("RoomService/"+method, request, response)
		}

		list := new(livekit.ListRoomsResponse)
		ok("ListRooms", &livekit.ListRoomsRequest{}, list)
		if len(list.Rooms) != 1 || list.Rooms[0].Name != "standup" || list.Rooms[0].NumParticipants != 2 || list.Rooms[0].NumPublishers != 1 {
			t.Errorf("rooms: %v", list.Rooms)
		}
		participants := new(livekit.ListParticipantsResponse)
		ok("ListParticipants", &livekit.ListParticipantsRequest{Room: "standup"}, participants)
		if len(participants.Participants) != 2 {
			t.Errorf("participants: %v", participants.Participants)
		}

		updated := new(livekit.ParticipantInfo)
		ok("UpdateParticipant", &livekit.UpdateParticipantRequest{
			Room: "standup", Identity: "bob", Name: "Bob", Attributes: map[string]string{"handRaisedAt": "2026-01-01"},
		}, updated)
		if updated.Name != "Bob" || updated.Attributes["handRaisedAt"] == "" {
			t.Errorf("updated: %v", updated)
		}
		ann.Wait("bob's hand", func() bool { return seen.participant("bob").GetAttributes()["handRaisedAt"] != "" })

		muted := new(livekit.MuteRoomTrackResponse)
		ok("MutePublishedTrack", &livekit.MuteRoomTrackRequest{Room: "standup", Identity: "ann", TrackSid: audio.Info.Sid, Muted: true}, muted)
		if !muted.Track.GetMuted() {
			t.Errorf("muted: %v", muted)
		}
		if code := api.call("RoomService/MutePublishedTrack", &livekit.MuteRoomTrackRequest{Room: "standup", Identity: "ann", TrackSid: audio.Info.Sid}, muted); code != "failed_precondition" {
			t.Errorf("unmute: %q", code)
		}

		room := new(livekit.Room)
		ok("UpdateRoomMetadata", &livekit.UpdateRoomMetadataRequest{Room: "standup", Metadata: "recording"}, room)
		if room.Metadata != "recording" || room.NumParticipants != 2 {
			t.Errorf("room: %v", room)
		}
		ann.Wait("metadata of the room", func() bool { return seen.metadata() == "recording" })

		bob.OpenData()
		go func() { // bob's client implements the RPC method "greet"
			if bob.Client.Wait(t.Context(), "a request", func() bool { return len(bob.Data()) > 0 }) != nil {
				return
			}
			q := bob.Data()[0]
			_ = bob.SendPacket(true, &livekit.DataPacket{DestinationIdentities: []string{q.ParticipantIdentity}, Value: &livekit.DataPacket_RpcResponse{RpcResponse: &livekit.RpcResponse{
				RequestId: q.GetRpcRequest().GetId(), Value: &livekit.RpcResponse_Payload{Payload: "hello " + q.GetRpcRequest().GetPayload()},
			}}})
		}()
		greeting := new(livekit.PerformRpcResponse)
		ok("PerformRpc", &livekit.PerformRpcRequest{Room: "standup", DestinationIdentity: "bob", Method: "greet", Payload: "bob"}, greeting)
		if greeting.Payload != "hello bob" {
			t.Errorf("bob's client answered %q", greeting.Payload)
		}
		for _, tt := range []struct{ to, payload, code, says string }{
			{"bob", "his client is silent now", "canceled", "RpcError 1501"},
			{"bob", strings.Repeat("x", 15<<10+1), "malformed", "RpcError 1402"},
			{"", "", "invalid_argument", "destination identity"},
			{"nobody", "", "not_found", "nobody"},
		} {
			request := &livekit.PerformRpcRequest{Room: "standup", DestinationIdentity: tt.to, Method: "greet", Payload: tt.payload}
			if code := api.call("RoomService/PerformRpc", request, greeting); code != tt.code || !strings.Contains(api.lastMessage, tt.says) {
				t.Errorf("RPC to %q: %q, %s", tt.to, code, api.lastMessage)
			}
		}

		for method, want := range map[string]proto.Message{
			"GetParticipant":     &livekit.RoomParticipantIdentity{Room: "standup", Identity: "nobody"},
			"UpdateParticipant":  &livekit.UpdateParticipantRequest{Room: "standup", Identity: "nobody"},
			"RemoveParticipant":  &livekit.RoomParticipantIdentity{Room: "standup", Identity: "nobody"},
			"MutePublishedTrack": &livekit.MuteRoomTrackRequest{Room: "standup", Identity: "bob", TrackSid: "TR_none"},
			"DeleteRoom":         &livekit.DeleteRoomRequest{Room: "nowhere"},
		} {
			if code := api.call("RoomService/"+method, want, new(livekit.ParticipantInfo)); code != "not_found" {
				t.Errorf("%s of what does not exist: %q", method, code)
			}
		}
		if code := api.call("RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: "other"}, participants); code != "unauthenticated" {
			t.Errorf("another room: %q", code)
		}

		ok("RemoveParticipant", &livekit.RoomParticipantIdentity{Room: "standup", Identity: "bob"}, new(livekit.RemoveParticipantResponse))
		ann.Wait("bob to leave", func() bool { return seen.participant("bob").GetState() == livekit.ParticipantInfo_DISCONNECTED })
		ok("DeleteRoom", &livekit.DeleteRoomRequest{Room: "standup"}, new(livekit.DeleteRoomResponse))
		ok("ListRooms", &livekit.ListRoomsRequest{Names: []string{"standup"}}, list)
		if len(list.Rooms) != 0 {
			t.Errorf("rooms after the end: %v", list.Rooms)
		}
	})
}

// Metadata that is too large for a token is preserved when the participant rejoins, here through another node, with the
// refreshed token that it received.
func TestLongMetadataSurvivesARejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 92, 20*time.Millisecond, "paris", "lyon")
		c.Join("paris", "standup", "bob")
		ann := c.Join("paris", "standup", "ann")
		long := strings.Repeat("m", 512<<10)
		api := c.backend("lyon", &auth.Grants{RoomAdmin: true, Room: "standup"})
		update := func(metadata string) string {
			return api.call("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{Room: "standup", Identity: "ann", Metadata: metadata}, new(livekit.ParticipantInfo))
		}
		if code := update(long); code != "" {
			t.Fatal(code)
		}
		if code := update(long + "m"); code != "invalid_argument" {
			t.Errorf("longer than LiveKit takes: %q", code)
		}
		time.Sleep(time.Second) // wait for the refreshed token that follows the update
		token := ann.Token()
		check(t, ann.Drop())
		again, err := c.Connect("lyon", client.Options{Token: token}, "")
		check(t, err)
		if got := again.Join().Participant.Metadata; got != long {
			t.Errorf("%d bytes of metadata after the rejoin, want %d", len(got), len(long))
		}
	})
}
