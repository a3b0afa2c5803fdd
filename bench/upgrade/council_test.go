package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"testing"

	adminpb "maille/proto/admin"
)

// Groups and polls are refused until the last node is upgraded, and a stored result survives a rollback.
func TestGroupsAndPollsNeedAllNodesUpgraded(t *testing.T) {
	if *olderBinary == "" || *newerBinary == "" {
		t.Skip("needs -older and -newer; run make upgrade-test")
	}
	env := []string{"MAILLE_MEETINGS_ENABLED=true"}
	older, newer := release{"older", *olderBinary, env}, release{"newer", *newerBinary, env}
	binary, err := os.ReadFile(older.binary)
	must(t, err)
	if !bytes.Contains(binary, []byte("meet/shard/")) || bytes.Contains(binary, []byte("meet/poll/")) {
		t.Skip("needs an older release that has the meeting service, but no polls")
	}
	webhooks := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhooks.Close)
	nodes := newNodes(t, older, webhooks.URL)
	start := func(releases ...release) {
		for i, n := range nodes {
			n.start(releases[i])
		}
		for _, n := range nodes {
			eventually(t, n.restartSafe)
		}
	}
	start(newer, newer, older)
	m := new(adminpb.Meeting)
	must(t, nodes[0].admin(m, "meeting", "create", "Council"))
	_, hostKey, _ := strings.Cut(m.HostLink, "#host=")
	var host struct{ Pass string }
	expect := func(request, body, want string) {
		t.Helper()
		method, route, _ := strings.Cut(request, " ")
		eventually(t, func() error {
			url := path.Join("/m/api/meetings", m.Id, route)
			status, response, err := nodes[0].request(method, signalPort, url, host.Pass, []byte(body))
			if got := fmt.Sprint(status, " ", string(response), err); !strings.Contains(got, want) {
				return fmt.Errorf("%s gets %s, want %s", request, got, want)
			}
			_ = json.Unmarshal(response, &host) // only the first response has a pass
			return nil
		})
	}
	const groups = `{"groups": [{"name": "A"}]}`
	expect("POST open", fmt.Sprintf(`{"host": %q}`, hostKey), "200 ")
	expect("POST polls", `{"id": "p", "kind": "quick", "question": "When?", "choices": ["Now", "Later"]}`, "204 ")
	expect("POST polls/p/open", "{}", "all nodes upgraded")
	expect("POST groups/open", groups, "all nodes upgraded")

	stop(t, nodes[2])
	nodes[2].start(newer)
	eventually(t, nodes[2].restartSafe)
	expect("POST groups/open", groups, "204 ")
	expect("POST polls/p/open", "{}", "204 ")
	expect("POST polls/p/ballot", `{"choice": 1, "nonce": "a nonce of twenty characters"}`, "204 ")
	expect("POST polls/p/close", "{}", "204 ")
	for _, r := range []release{older, newer} {
		stop(t, nodes...)
		start(r, r, r)
	}
	expect("GET polls/p", "", `"counts":[0,1]`)
}
