package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"testing"
)

// v1.3.0 knows no companions, but must derive the same room for one. Otherwise two nodes would move them in turn.
func TestOlderNodeAgreesOnTheRoomOfACompanion(t *testing.T) {
	c := startCouncil(t, "meet/groups/", "meet/companion/")
	var reply struct {
		Identity, Own string
		Groups        []struct{ ID string }
	}
	ask := func(n *node, method, route, body string) error {
		url := path.Join("/m/api/meetings", c.meeting, route)
		status, response, err := n.request(method, signalPort, url, c.pass, []byte(body))
		if err != nil || status != http.StatusOK {
			return fmt.Errorf("%s gets %d %s %v", route, status, response, err)
		}
		return json.Unmarshal(response, &reply)
	}
	wantEverywhere := func(group string) {
		t.Helper()
		for _, n := range c.nodes {
			eventually(t, func() error {
				err := ask(n, "GET", "groups", "")
				if err == nil && (len(reply.Groups) == 0 || reply.Own != group) {
					return fmt.Errorf("a node answers %+v, want the group %q", reply, group)
				}
				return err
			})
		}
	}
	must(t, ask(c.nodes[0], "POST", "join", `{"name": "Ann"}`))
	c.expect("POST companion", `{"on": true}`, "204 ")
	c.expect("POST groups/open", fmt.Sprintf(`{"groups": [{"name": "A", "members": [%q]}]}`, reply.Identity), "204 ")
	wantEverywhere("")
	group := reply.Groups[0].ID
	c.expect("POST groups/choose", fmt.Sprintf(`{"group": %q}`, group), "204 ")
	wantEverywhere(group)
}
