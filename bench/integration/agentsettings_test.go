package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/proto/livekit"
)

func TestAgentsInRoomSettingsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := Start(t, 9514, 20*time.Millisecond, "paris").backend("paris", &auth.Grants{RoomCreate: true})
		long := strings.Repeat("x", 257)
		many := make([]*livekit.RoomAgentDispatch, 101)
		for i := range many {
			many[i] = &livekit.RoomAgentDispatch{AgentName: "scribe"}
		}
		for name, agents := range map[string][]*livekit.RoomAgentDispatch{"name": {{AgentName: long}}, "deployment": {{Deployment: long}}, "count": many} {
			if code := api.call("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: name, Agents: agents}, new(livekit.Room)); code != "invalid_argument" {
				t.Errorf("%s: code %q", name, code)
			}
		}
	})
}
