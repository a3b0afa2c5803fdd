package integration

import (
	"encoding/json"
	"net/http"
	"testing"
	"testing/synctest"

	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

func TestTokenConfigurationCannotExceedTheLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 1325, 0, func(cfg *config.Config) {
			cfg.Limit = config.Limit{MaxMetadataSize: 3, MaxAttributesSize: 3}
		}, "paris")
		api := c.backend("paris", &auth.Grants{RoomCreate: true, RoomList: true})
		api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "open"}, new(livekit.Room))
		for _, long := range []string{
			`{"metadata": "long"}`, `{"agents": [{"metadata": "long"}]}`, `{"agents": [{"attributes": {"k": "long"}}]}`,
		} {
			claims := defaultClaims("ann", "new")
			claims.RoomConfig = json.RawMessage(long)
			c.wantJoin(long, "paris", c.Token(claims), http.StatusBadRequest)
		}
		// A room that exists ignores the configuration.
		claims := defaultClaims("ann", "open")
		claims.RoomConfig = json.RawMessage(`{"metadata": "long"}`)
		if metadata := c.JoinAs("paris", claims).Join().Room.Metadata; metadata != "" {
			t.Errorf("the room has the metadata %q", metadata)
		}
	})
}
