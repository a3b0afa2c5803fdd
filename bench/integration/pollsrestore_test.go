package integration

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/node/meet"
	"maille/placement/consensus"
)

func TestRestoreCancelsTheVoteThatWasOpen(t *testing.T) {
	auditDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 9527, 0, func(cfg *config.Config) {
			cfg.Meetings.Enabled, cfg.Audit.Dir = true, filepath.Join(auditDir, cfg.Name)
		}, "paris")
		link := c.createMeeting("paris", "link").HostLink
		host, n := c.visit("paris", "Host", link).enters("host"), c.Nodes["paris"]
		host.openVote("v", "secret", "Adopt?")
		host.casts("", "v", 0, "")
		host.reload()
		c.Stop(n)
		dir := n.options.Config.DataDir
		saved, err := consensus.Inspect(dir)
		check(t, err)
		check(t, os.RemoveAll(filepath.Join(dir, "ballot-keys")))
		check(t, consensus.Restore("paris", dir, meet.CancelVotes(saved.State, time.Now()), time.Now()))
		c.Restart(n)
		c.ready(1)
		time.Sleep(15 * time.Second)

		host.follow(link)
		host.enters("host").wantOutcome("v", "cancelledrestored[]")
		host.openVote("again", "secret", "Adopt?")
		wantText(t, auditLog(t, auditDir), "/cancel v restored")
	})
}
