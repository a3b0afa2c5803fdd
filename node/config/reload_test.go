package config

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

const runningFile = `
name: paris-1
region: paris
advertise: 10.0.0.1
bootstrap_expect: 1
gossip_keys: [AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=]
`

const strongKey = "keys: {meet-1: 0123456789abcdef0123456789abcdef}\n"

func parseRunning(t *testing.T, more string) Config {
	t.Helper()
	c, err := Parse("node.yaml", []byte(runningFile+more))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestReload(t *testing.T) {
	c, reload := parseRunning(t, strongKey).Reloadable()
	copied, calls := c, 0
	c.OnReload(func() { calls++ })
	const proxy = "trusted_proxies: [10.0.0.9]\n"
	for _, step := range []struct {
		file, want string
		trusted    bool
		calls      int
	}{
		{strongKey, "{[] []} <nil>", false, 0},
		{strongKey + proxy + "log_level: loud", "log_level", false, 0},
		{"keys: {a: short}\nbind: 10.0.0.1\n" + proxy, "only after a restart, which applies bind", false, 0},
		{strongKey + proxy + "drain_s: 3", "{[trusted_proxies] [drain_s]} <nil>", true, 1},
		{strongKey + proxy + "drain_s: 3", "{[] [drain_s]} <nil>", true, 1},
		{strongKey, "{[trusted_proxies] []} <nil>", false, 2},
	} {
		got := fmt.Sprint(reload(parseRunning(t, step.file)))
		trusted := copied.TrustsProxy(netip.MustParseAddr("10.0.0.9"))
		if !strings.Contains(got, step.want) || trusted != step.trusted || calls != step.calls || c.Current().DrainS != c.DrainS {
			t.Errorf("%q: %s, proxy trusted: %v, %d calls", step.file, got, trusted, calls)
		}
	}
}
