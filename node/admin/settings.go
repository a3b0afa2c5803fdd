package admin

import (
	"maps"
	"net/http"
	"path/filepath"
	"slices"
)

// SettingsPath is the route that returns the node's effective configuration, including its secrets.
const SettingsPath = "/settings"

// settings serves the configuration from which `maille node token` derives that of a new node.
func (s *Service) settings(w http.ResponseWriter, _ *http.Request) {
	c := *s.cfg.Config.Current()
	c.Seeds = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Clone(c.Seeds), maps.Values(s.mesh.Gossip().Addrs())))))
	c.GossipKeys = s.cfg.Keyring.GossipKeys()                // after a rotation, no node accepts the configured key
	for _, dir := range []*string{&c.DataDir, &c.CertsDir} { // the caller has another working directory
		if abs, err := filepath.Abs(*dir); err == nil {
			*dir = abs
		}
	}
	w.Header().Set("Content-Type", "application/yaml")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(c.Text())
}
