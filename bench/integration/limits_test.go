package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// Names, metadata and attributes of the maximum size that LiveKit's server accepts reach participants on other nodes,
// including late joiners. Larger values are rejected.
func TestMetadataSizeLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 102, 20*time.Millisecond, "paris", "lyon")
		long, name := strings.Repeat("m", 512<<10), strings.Repeat("n", 1000)
		attributes := map[string]string{"k": strings.Repeat("v", 64<<10-1)}
		claims := func(more string) *auth.Claims {
			return &auth.Claims{
				Identity: "ann", Name: name, Metadata: long + more, Attributes: attributes,
				Video: &auth.Grants{RoomJoin: true, Room: "standup", CanUpdateOwnMetadata: new(true)},
			}
		}
		if _, err := c.Connect("paris", client.Options{Token: c.Token(claims("m"))}, ""); err == nil || !strings.Contains(err.Error(), "HTTP 400") {
			t.Errorf("too long: %v", err)
		}
		bob := c.Join("lyon", "standup", "bob")
		ann := c.JoinAs("paris", claims(""))
		sees := func(who *Client, metadata string) func() bool {
			return func() bool {
				p := who.Participants()["ann"]
				return p.GetMetadata() == metadata && p.GetName() == name && p.GetAttributes()["k"] == attributes["k"]
			}
		}
		bob.Wait("ann", sees(bob, long))
		other := strings.Repeat("o", len(long))
		ann.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{UpdateMetadata: &livekit.UpdateParticipantMetadata{
			Name: name, Metadata: other,
		}}})
		bob.Wait("ann's change", sees(bob, other))

		api := c.backend("lyon", &auth.Grants{RoomAdmin: true, RoomCreate: true, Room: "standup"})
		ofRoom := strings.Repeat("r", 512<<10)
		api.do("RoomService/UpdateRoomMetadata", &livekit.UpdateRoomMetadataRequest{Room: "standup", Metadata: ofRoom}, new(livekit.Room))
		dispatch := &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: "a", Metadata: ofRoom, Attributes: attributes}
		api.do("AgentDispatchService/CreateDispatch", dispatch, new(livekit.AgentDispatch))
		dispatch.Metadata += "r"
		if code := api.call("AgentDispatchService/CreateDispatch", dispatch, new(livekit.AgentDispatch)); code != "invalid_argument" {
			t.Errorf("a longer dispatch: %q", code)
		}
		time.Sleep(time.Second)
		for _, node := range []string{"paris", "lyon"} {
			late := c.Join(node, "standup", "late-"+node)
			if late.Join().Room.Metadata != ofRoom || !sees(late, other)() {
				t.Errorf("a late joiner on %s gets %d bytes of room metadata and %d bytes of ann's", node, len(late.Join().Room.Metadata), len(late.Participants()["ann"].GetMetadata()))
			}
		}
	})
}
