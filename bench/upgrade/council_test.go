package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	adminpb "maille/proto/admin"
)

// council is a meeting on three nodes, of which the last runs the older release.
type council struct {
	t            *testing.T
	older, newer release
	nodes        []*node
	meeting      string
	pass         string // the host's
}

func startCouncil(t *testing.T) *council {
	if *olderBinary == "" || *newerBinary == "" {
		t.Skip("needs -older and -newer; run make upgrade-test")
	}
	env := []string{"MAILLE_MEETINGS_ENABLED=true"}
	c := &council{t: t, older: release{"older", *olderBinary, env}, newer: release{"newer", *newerBinary, env}}
	webhooks := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhooks.Close)
	c.nodes = newNodes(t, c.older, webhooks.URL)
	c.start(c.newer, c.newer, c.older)
	m := new(adminpb.Meeting)
	must(t, c.nodes[0].admin(m, "meeting", "create", "Council"))
	_, hostKey, _ := strings.Cut(m.HostLink, "#host=")
	c.meeting = m.Id
	c.expect("POST open", fmt.Sprintf(`{"host": %q}`, hostKey), "200 ")
	return c
}

func (c *council) start(releases ...release) {
	for i, n := range c.nodes {
		n.start(releases[i])
	}
	for _, n := range c.nodes {
		eventually(c.t, n.restartSafe)
	}
}

func (c *council) restart(r release) {
	stop(c.t, c.nodes...)
	c.start(r, r, r)
}

func (c *council) finishUpgrade() {
	stop(c.t, c.nodes[2])
	c.nodes[2].start(c.newer)
	eventually(c.t, c.nodes[2].restartSafe)
}

func (c *council) expect(request, body, want string) {
	c.t.Helper()
	c.expectOn(c.nodes[0], request, body, want)
}

func (c *council) expectOn(n *node, request, body, want string) {
	c.t.Helper()
	method, route, _ := strings.Cut(request, " ")
	eventually(c.t, func() error {
		url := path.Join("/m/api/meetings", c.meeting, route)
		status, response, err := n.request(method, signalPort, url, c.pass, []byte(body))
		if got := fmt.Sprint(status, " ", string(response), err); !strings.Contains(got, want) {
			return fmt.Errorf("%s gets %s, want %s", request, got, want)
		}
		_ = json.Unmarshal(response, &struct{ Pass *string }{&c.pass}) // only the first response has one
		return nil
	})
}

const (
	nonce      = `"nonce": "a nonce of twenty characters"`
	bothInRoom = `{"notes": [{"member": 1, "in_room": true}, {"member": 2, "in_room": true}]}`
)

// A sitting starts beside the older release, which closes its vote after a rollback.
func TestSittingContinuesThroughUpgradeAndRollback(t *testing.T) {
	c := startCouncil(t)
	for _, n := range []*node{c.nodes[0], c.nodes[2]} { // the older node first asks the others
		must(t, n.admin(new(adminpb.Meeting), "meeting", "create", "--encrypted"))
	}
	c.expectOn(c.nodes[2], "GET voters", "", `"may_limit":true`)
	c.expectOn(c.nodes[2], "POST groups/open", `{"groups": [{"name": "A"}]}`, "204 ")
	c.expect("POST groups/close", "{}", "204 ")
	c.expect("POST council/members", `{"list": "Ann\nBob"}`, `"saved":true`)
	c.expect("POST council/sitting", bothInRoom, "204 ")
	c.expect("POST polls", `{"id": "v", "kind": "roll_call", "question": "Adopt?"}`, "204 ")
	c.expect("POST polls/v/open", `{"members": true}`, "204 ")
	c.expect("POST polls/v/record", `{"ballots": [{"number": 1, "choice": 0}], `+nonce+`}`, "200 ")

	c.finishUpgrade()
	c.expect("POST polls/v/record", `{"ballots": [{"number": 0, "choice": 0}], `+nonce+`}`, "200 ")
	c.restart(c.older)
	c.expect("POST polls/v/close", "{}", "204 ")
	c.restart(c.newer)
	c.expect("GET polls/v", "", `"counts":[2,0,0],"electorate":2,"outcome":"adopted"`)
}
