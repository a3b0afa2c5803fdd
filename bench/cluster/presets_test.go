package cluster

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

// A room gets the settings of the preset that CreateRoom or the token of its first participant names. An unknown
// preset is refused, but keeps nobody out of a room that exists.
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
		if code := api.call("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "other", RoomPreset: "none"}, r); code != "invalid_argument" || !strings.Contains(api.said, `"none"`) {
			t.Errorf("an unknown preset in the server API: %q, %s", code, api.said)
		}
		if _, err := c.Connect("paris", client.Options{Token: c.Token(claims("other", "none"))}, ""); err == nil || !strings.Contains(err.Error(), "HTTP 400") {
			t.Errorf("an unknown preset in a token: %v", err)
		}
		time.Sleep(time.Second) // until Raft has told Paris of the room
		c.JoinAs("paris", claims("api", "none"))
	})
}
