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

// A firewall that admits only the SIP port lets calls connect without audio.
func TestFirewallAdviceIncludesSIPMediaPorts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.cfg.SIP.Port, f.cfg.SIP.MediaPorts = 5060, "10000-20000"
		e := &examination{Machine: f.Machine, cfg: f.cfg}
		e.ports(t.Context())
		const want = ", SIP trunks 5060/tcp 5060/udp 10000-20000/udp, and other nodes"
		if !slices.ContainsFunc(e.findings, func(f Finding) bool { return strings.Contains(f.Text, want) }) {
			t.Errorf("no finding contains %q: %v", want, e.findings)
		}
	})
}
