package cluster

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

// backend calls the server API of one node, as the back end of a meeting service does.
type backend struct {
	c     *Cluster
	url   string
	token string
	http  http.Client
	said  string // with the last error
	meta  map[string]string
}

func (c *Cluster) backend(node string, grants *auth.Grants) *backend {
	return &backend{
		c: c, url: fmt.Sprintf("http://%s:7880/twirp/livekit.", c.Nodes[node].Host.IP()), token: c.Token(&auth.Claims{Video: grants}),
		http: http.Client{Transport: c.web(node)},
	}
}

// call returns the Twirp code of a failed call, or "".
func (b *backend) call(method string, request, answer proto.Message) (code string) {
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
		check(b.c.t, proto.Unmarshal(body, answer))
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
	b.said, b.meta = e.Msg, e.Meta
	return e.Code
}

// do makes a call that must work.
func (b *backend) do(method string, request, answer proto.Message) {
	b.c.t.Helper()
	if code := b.call(method, request, answer); code != "" {
		b.c.t.Fatalf("%s: %s: %s", method, code, b.said)
	}
}

// told is what a client was told of its room.
type told struct {
	mu     sync.Mutex // guards all below
	people map[string]*livekit.ParticipantInfo
	room   *livekit.Room
}

func (k *told) take(m *livekit.SignalResponse) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if u := m.GetRoomUpdate(); u != nil {
		k.room = u.Room
	}
	for _, p := range m.GetUpdate().GetParticipants() {
		if k.people == nil {
			k.people = make(map[string]*livekit.ParticipantInfo)
		}
		k.people[p.Identity] = p
	}
}

func (k *told) participant(identity string) *livekit.ParticipantInfo {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.people[identity]
}

func (k *told) metadata() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.room.GetMetadata()
}

// A back end manages a meeting through a node that does not serve it: ann is in Paris, bob in
// Lyon, and every call goes to Brest.
func TestServerAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 91, 20*time.Millisecond, "paris", "lyon", "brest")
		var seen told
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: seen.take})
		bob := c.Join("lyon", "standup", "bob")
		sound := ann.PublishAudio(20)
		bob.WaitPackets(sound.Info.Sid, 10)
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", RoomList: true, RoomCreate: true})
		ok := func(method string, request, answer proto.Message) {
			t.Helper()
			api.do("RoomService/"+method, request, answer)
		}

		list := new(livekit.ListRoomsResponse)
		ok("ListRooms", &livekit.ListRoomsRequest{}, list)
		if len(list.Rooms) != 1 || list.Rooms[0].Name != "standup" || list.Rooms[0].NumParticipants != 2 || list.Rooms[0].NumPublishers != 1 {
			t.Errorf("rooms: %v", list.Rooms)
		}
		people := new(livekit.ListParticipantsResponse)
		ok("ListParticipants", &livekit.ListParticipantsRequest{Room: "standup"}, people)
		if len(people.Participants) != 2 {
			t.Errorf("participants: %v", people.Participants)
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
		ok("MutePublishedTrack", &livekit.MuteRoomTrackRequest{Room: "standup", Identity: "ann", TrackSid: sound.Info.Sid, Muted: true}, muted)
		if !muted.Track.GetMuted() {
			t.Errorf("muted: %v", muted)
		}
		if code := api.call("RoomService/MutePublishedTrack", &livekit.MuteRoomTrackRequest{Room: "standup", Identity: "ann", TrackSid: sound.Info.Sid}, muted); code != "failed_precondition" {
			t.Errorf("unmute: %q", code)
		}

		room := new(livekit.Room)
		ok("UpdateRoomMetadata", &livekit.UpdateRoomMetadataRequest{Room: "standup", Metadata: "recording"}, room)
		if room.Metadata != "recording" || room.NumParticipants != 2 {
			t.Errorf("room: %v", room)
		}
		ann.Wait("metadata of the room", func() bool { return seen.metadata() == "recording" })

		bob.OpenData()
		go func() { // bob's client knows the method "greet"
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
			if code := api.call("RoomService/PerformRpc", request, greeting); code != tt.code || !strings.Contains(api.said, tt.says) {
				t.Errorf("RPC to %q: %q, %s", tt.to, code, api.said)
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
		if code := api.call("RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: "other"}, people); code != "unauthenticated" {
			t.Errorf("another room: %q", code)
		}

		ok("RemoveParticipant", &livekit.RoomParticipantIdentity{Room: "standup", Identity: "bob"}, new(livekit.RemoveParticipantResponse))
		ann.Wait("bob's end", func() bool { return seen.participant("bob").GetState() == livekit.ParticipantInfo_DISCONNECTED })
		ok("DeleteRoom", &livekit.DeleteRoomRequest{Room: "standup"}, new(livekit.DeleteRoomResponse))
		ok("ListRooms", &livekit.ListRoomsRequest{Names: []string{"standup"}}, list)
		if len(list.Rooms) != 0 {
			t.Errorf("rooms after the end: %v", list.Rooms)
		}
	})
}

// Metadata that is too long for a token is still there when its participant joins again with the
// token that the node gave it, here through another node.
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
		time.Sleep(time.Second) // until she has the token that comes with the update
		token := ann.Token()
		check(t, ann.Drop())
		again, err := c.Connect("lyon", client.Options{Token: token}, "")
		check(t, err)
		if got := again.Join().Participant.Metadata; got != long {
			t.Errorf("%d bytes of metadata after the rejoin, want %d", len(got), len(long))
		}
	})
}
