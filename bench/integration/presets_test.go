package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// A room takes its settings from the preset named in CreateRoom or in its first participant's token. An unknown preset
// is rejected, but does not prevent joining an existing room.
func TestRoomPresets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 101, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Room.Presets = config.RoomPresets{"webinar": {MaxParticipants: 500, Metadata: "preset", EmptyTimeout: 60}}
		}, "paris", "lyon")
		claims := func(room, preset string) *auth.Claims {
			return &auth.Claims{Identity: "ann", Video: &auth.Grants{RoomJoin: true, Room: room}, RoomPreset: preset, RoomConfig: []byte(`{"emptyTimeout":70}`)}
		}
		ann := c.JoinAs("lyon", claims("token", "webinar"))
		if r := ann.Join().Room; r.MaxParticipants != 500 || r.Metadata != "preset" || r.EmptyTimeout != 70 {
			t.Errorf("the room of the token: %v", r)
		}

		api := c.backend("paris", &auth.Grants{RoomCreate: true})
		r := new(livekit.Room)
		api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "api", RoomPreset: "webinar", Metadata: "own"}, r)
		if r.MaxParticipants != 500 || r.Metadata != "own" || r.EmptyTimeout != 60 {
			t.Errorf("the room of the server API: %v", r)
		}
		if code := api.call("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "other", RoomPreset: "none"}, r); code != "invalid_argument" || !strings.Contains(api.lastMessage, `"none"`) {
			t.Errorf("an unknown preset in the server API: %q, %s", code, api.lastMessage)
		}
		if _, err := c.Connect("paris", client.Options{Token: c.Token(claims("other", "none"))}, ""); err == nil || !strings.Contains(err.Error(), "HTTP 400") {
			t.Errorf("an unknown preset in a token: %v", err)
		}
		time.Sleep(time.Second) // let Raft replicate the room to Paris
		c.JoinAs("paris", claims("api", "none"))
	})
}
