package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/mesh/rpc"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// Calls on the cluster port are logged with the name in the caller's certificate, whether or not they are allowed.
func TestAuditLogNamesCertificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		c := StartWith(t, 341, 20*time.Millisecond, func(cfg *config.Config) { cfg.Audit.Dir = dir }, "paris", "lyon")
		c.installOperatorCert("lyon")
		_, err := c.Nodes["lyon"].Node.Admin().Drain(t.Context(), &adminpb.DrainRequest{Node: "paris"})
		check(t, err)

		node, err := c.ca.Issue("lyon", "lyon", nil, 0)
		check(t, err)
		pool := &rpc.Pool{Net: c.Nodes["lyon"].Host, Identity: node}
		defer pool.Close()
		conn, err := pool.Conn("paris", c.Nodes["paris"].Host.IP().String()+":7884")
		check(t, err)
		if _, err := meshrpc.NewAdminClient(conn).Remove(t.Context(), &adminpb.RemoveRequest{Node: "brest"}); err == nil {
			t.Error("a node removed another")
		}

		for _, want := range []string{
			`"admin_call","caller":"operator ann","method":"Drain"`,
			`"admin_call_refused","caller":"node lyon","method":"Remove","target":"brest"`,
		} {
			c.waitFor(5*time.Second, want, func() bool {
				files, _ := filepath.Glob(dir + "/paris-*")
				if len(files) == 0 {
					return false
				}
				b, _ := os.ReadFile(files[0])
				return strings.Contains(string(b), want)
			})
		}
	})
}
