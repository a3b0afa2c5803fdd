package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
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

// startCouncil skips the test unless the older release has one table of the store, and lacks the others.
func startCouncil(t *testing.T, has string, lacks ...string) *council {
	if *olderBinary == "" || *newerBinary == "" {
		t.Skip("needs -older and -newer; run make upgrade-test")
	}
	env := []string{"MAILLE_MEETINGS_ENABLED=true"}
	c := &council{t: t, older: release{"older", *olderBinary, env}, newer: release{"newer", *newerBinary, env}}
	binary, err := os.ReadFile(c.older.binary)
	must(t, err)
	contains := func(name string) bool { return bytes.Contains(binary, []byte(name)) }
	if !contains(has) || slices.ContainsFunc(lacks, contains) {
		t.Skipf("needs an older release that has %s, but not %s", has, lacks)
	}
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
	method, route, _ := strings.Cut(request, " ")
	eventually(c.t, func() error {
		url := path.Join("/m/api/meetings", c.meeting, route)
		status, response, err := c.nodes[0].request(method, signalPort, url, c.pass, []byte(body))
		if got := fmt.Sprint(status, " ", string(response), err); !strings.Contains(got, want) {
			return fmt.Errorf("%s gets %s, want %s", request, got, want)
		}
		_ = json.Unmarshal(response, &struct{ Pass *string }{&c.pass}) // only the first response has one
		return nil
	})
}

const (
	quickPoll  = `{"id": "p", "kind": "quick", "question": "When?", "choices": ["Now", "Later"]}`
	nonce      = `"nonce": "a nonce of twenty characters"`
	bothInRoom = `{"notes": [{"member": 1, "in_room": true}, {"member": 2, "in_room": true}]}`
)

// A sitting starts beside the older release, which closes its vote after a rollback.
func TestSittingContinuesThroughUpgradeAndRollback(t *testing.T) {
	c := startCouncil(t, "KnowsEncryption")
	must(t, c.nodes[0].admin(new(adminpb.Meeting), "meeting", "create", "--encrypted"))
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

// Groups and polls are refused until the last node is upgraded, and a stored result survives a rollback.
func TestGroupsAndPollsNeedAllNodesUpgraded(t *testing.T) {
	c := startCouncil(t, "meet/shard/", "meet/poll/")
	const groups = `{"groups": [{"name": "A"}]}`
	c.expect("POST polls", quickPoll, "204 ")
	c.expect("POST polls/p/open", "{}", "all nodes upgraded")
	c.expect("POST groups/open", groups, "all nodes upgraded")

	c.finishUpgrade()
	c.expect("POST groups/open", groups, "204 ")
	c.expect("POST polls/p/open", "{}", "204 ")
	c.expect("POST polls/p/ballot", `{"choice": 1, `+nonce+`}`, "204 ")
	c.expect("POST polls/p/close", "{}", "204 ")
	c.restart(c.older)
	c.restart(c.newer)
	c.expect("GET polls/p", "", `"counts":[0,1]`)
}

// Polls work beside v1.3.0, but members do not. After a rollback, it counts their vote, which keeps its outcome.
func TestCouncilsNeedAllNodesUpgraded(t *testing.T) {
	c := startCouncil(t, "meet/poll/", "meet/council/")
	const members = `{"list": "Ann\nBob"}`
	c.expect("POST council/members", members, "all nodes upgraded")
	c.expect("GET voters", "", `"may_limit":false`)
	c.expect("POST polls", quickPoll, "204 ")
	c.expect("POST polls/p/open", `{"audience": "room"}`, "all nodes upgraded")
	c.expect("POST polls/p/open", `{"audience": "everyone"}`, "204 ")
	c.expect("POST polls/p/cancel", "{}", "204 ")

	c.finishUpgrade()
	c.expect("POST council/members", members, `"saved":true`)
	c.expect("POST council/sitting", bothInRoom, "204 ")
	c.expect("POST polls", `{"id": "v", "kind": "roll_call", "question": "Adopt?"}`, "204 ")
	c.expect("POST polls/v/open", `{"members": true}`, "204 ")
	c.expect("POST polls/v/record", `{"ballots": [{"number": 1, "choice": 0}], `+nonce+`}`, "200 ")
	c.restart(c.older)
	c.expect("GET polls/p", "", `"state":"closed"`)
	c.expect("POST polls/v/close", "{}", "204 ")
	c.restart(c.newer)
	c.expect("GET polls/v", "", `"counts":[1,0,0],"electorate":2,"outcome":"adopted"`)
	c.expect("GET council", "", `"present":2`)
}

// An encrypted meeting is refused until the last node is upgraded. After a rollback, nobody can open it in the clear.
func TestEncryptionNeedsAllNodesUpgraded(t *testing.T) {
	c, m := startCouncil(t, "meet/shard/", "KnowsEncryption"), new(adminpb.Meeting)
	err := c.nodes[0].admin(m, "meeting", "create", "--encrypted")
	if !strings.Contains(fmt.Sprint(err), "all nodes upgraded") {
		t.Fatalf("beside an older node, creating it gives %v", err)
	}
	c.finishUpgrade()
	must(t, c.nodes[0].admin(m, "meeting", "create", "--encrypted"))
	c.meeting, c.pass = m.Id, ""
	open := fmt.Sprintf(`{"link": %q}`, path.Base(m.GuestLink))
	c.expect("POST open", open, `"encrypted":true`)
	c.restart(c.older)
	c.expect("POST open", open, "404 ")
	c.restart(c.newer)
	c.expect("POST open", open, `"encrypted":true`)
}
