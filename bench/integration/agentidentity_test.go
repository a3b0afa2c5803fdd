package integration

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// An agent with a fixed identity fails with its node, and its job is reassigned. No node lets it back in, whichever way
// it tries.
func TestReplacedAgentIsFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 9512, 20*time.Millisecond, "paris", "lyon", "brest")
		c.Join("paris", "standup", "ann")
		first := c.worker("lyon", "", false)
		assignment := first.accept("scribe")
		old := c.join("lyon", "lyon", "", client.Options{Token: assignment.Token, SDK: livekit.ClientInfo_JS})
		old.Wait("a refreshed token", func() bool { return old.Token() != "" })
		time.Sleep(2 * time.Second)

		second := c.worker("paris", "", false)
		c.Kill("lyon")
		job, successor := second.takeJob("scribe")
		time.Sleep(2 * time.Second)
		for _, entry := range []string{"paris", "brest"} {
			for way, o := range map[string]client.Options{
				"resume":      {Token: old.Token(), SDK: livekit.ClientInfo_JS, After: old.Client},
				"rejoin":      {Token: old.Token()},
				"first token": {Token: assignment.Token},
			} {
				if _, err := c.Connect(entry, o, ""); err == nil || !strings.Contains(err.Error(), "401") {
					t.Errorf("%s through %s: %v, want status 401", way, entry, err)
				}
			}
		}
		api, list := c.adminOf("paris", "standup"), new(livekit.ListAgentDispatchResponse)
		api.do("AgentDispatchService/ListDispatch", &livekit.ListAgentDispatchRequest{Room: "standup"}, list)
		if got := list.AgentDispatches[0].State.Jobs[0]; got.Id != job.Id || got.State.AgentId != successor.Join().Participant.Sid {
			t.Errorf("the successor's job: %v", got)
		}
	})
}

func TestAgentTokensCannotRegisterAWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 9513, 20*time.Millisecond, "paris")
		c.Join("paris", "standup", "ann")
		assignment := c.worker("paris", "", false).accept("scribe")
		agent := c.join("paris", "paris", "", client.Options{Token: assignment.Token})
		agent.Wait("a refreshed token", func() bool { return agent.Token() != "" })
		for name, token := range map[string]string{
			"the job's token": assignment.Token, "its refreshed token": agent.Token(),
			"a backend's token for one room": c.Token(&auth.Claims{Identity: "bot", Video: &auth.Grants{Agent: true, RoomJoin: true, Room: "standup"}}),
		} {
			ws, res, err := websocket.Dial(t.Context(), "ws://node-paris:7880/agent?access_token="+token, &websocket.DialOptions{
				HTTPClient: &http.Client{Transport: c.httpTransport("paris")},
			})
			if ws != nil {
				_ = ws.CloseNow()
			}
			if res == nil || res.StatusCode != http.StatusUnauthorized {
				t.Errorf("%s: %v, want status 401", name, err)
			}
		}
	})
}
