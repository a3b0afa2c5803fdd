package integration

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"maille/node"
)

// The browser act "sitting" receives a stream, which needs ffmpeg and real time.
func TestHostStreamsOnlyWhereTheOperatorAllows(t *testing.T) {
	auditDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const server, key = "rtmp://10.2.0.1/live", "k3y-0f-th3-str3am"
		c := start(t, 9535, 0, func(o *node.Options) {
			cfg := &o.Config
			cfg.Meetings.Enabled, cfg.Audit.Dir = true, filepath.Join(auditDir, cfg.Name)
			if cfg.Name == "paris" {
				cfg.Meetings.StreamServers = []string{server}
			}
		}, "paris", "lyon")
		m := c.createMeeting("paris", "link")
		claims := defaultClaims("backend", m.Room)
		claims.LimitRegions("paris,lyon")
		c.JoinAs("paris", claims)
		limited := c.visit("paris", "Host", m.HostLink).enters("host")
		limited.expect("restricted", "POST stream/start", object{"server": server, "key": key})

		m = c.createMeeting("paris", "link")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		ann := c.visit("paris", "Ann", m.GuestLink).enters("guest")
		host.act("cohost", object{"identity": ann.ownIdentity, "on": true})
		ann.expect("forbidden", "POST stream/start", object{"server": server, "key": key})
		host.expect("stream_server", "POST stream/start", object{"server": "rtmp://10.2.0.2/live", "key": key})
		host.expect("stream_key", "POST stream/start", object{"server": server, "key": "../" + key})
		for v, offered := range map[*visitor]bool{host: true, ann: false} {
			if state := string(v.expect("", "GET state", nil).body); strings.Contains(state, server) != offered {
				t.Errorf("%s gets %s", v.name, state)
			}
		}
		host.switchesTo("lyon").expect("stream_server", "POST stream/start", object{"server": server, "key": key})
		if log := auditLog(t, auditDir); strings.Contains(log, key) || !strings.Contains(log, "/stream/start") {
			t.Errorf("the audit log is:\n%s", log)
		}
	})
}
