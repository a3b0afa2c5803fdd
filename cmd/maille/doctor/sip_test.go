package doctor

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"maille/node/config"
)

// A node opens its SIP ports only while a trunk exists.
func TestClosedSIPPorts(t *testing.T) {
	for _, trunks := range []config.SIPTrunks{nil, {{Name: "operator"}}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.run(true)
			f.cfg.SIP.Port, f.cfg.SIP.TLS, f.cfg.SIP.Trunks = 5060, 5061, trunks
			e := &examination{Machine: f.Machine, cfg: f.cfg}
			e.ports(t.Context())
			failed := slices.ContainsFunc(e.findings, func(f Finding) bool { return f.Status != OK })
			running := slices.ContainsFunc(e.findings, func(f Finding) bool { return strings.HasPrefix(f.Text, "the node is running") })
			if failed != (trunks != nil) || running == failed {
				t.Errorf("with the trunks %v: %v", trunks, e.findings)
			}
		})
	}
}
