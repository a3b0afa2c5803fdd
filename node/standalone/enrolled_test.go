package standalone

import (
	"os"
	"strings"
	"testing"

	"maille/mesh/identity"
	"maille/node/config"
)

func TestEnrolledConfiguration(t *testing.T) {
	succeed := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	given := config.Default()
	given.CertsDir, given.DataDir, given.Bind, given.HTTPS.Domain = t.TempDir(), t.TempDir(), "10.0.0.5", "meet.example.org"
	ca, err := identity.NewCA(given.Cluster, 0)
	succeed(err)
	credential, err := ca.IssueCredential("paris", 0)
	succeed(err)
	succeed(credential.SaveDir(given.CertsDir))

	// Root checks the configuration before the first start, and must not leave a key that the node cannot read.
	var m machine
	cfg, err := m.complete(t.Context(), given)
	succeed(err)
	if files, _ := os.ReadDir(given.DataDir); len(files) > 0 || cfg.Region != "paris" || cfg.Advertise != given.Bind || cfg.Standalone() {
		t.Errorf("wrote %v; configuration:\n%s", files, cfg.Text())
	}

	id, started, err := LoadIdentity(cfg)
	succeed(err)
	reloaded, err := m.complete(t.Context(), given)
	succeed(err)
	if started.Name != id.Name() || string(reloaded.Text()) != string(started.Text()) {
		t.Errorf("%s started with:\n%s\nand reloads:\n%s", id.Name(), started.Text(), reloaded.Text())
	}

	given.Region = "lyon"
	if _, err := m.complete(t.Context(), given); err == nil || !strings.Contains(err.Error(), "is for region paris") {
		t.Errorf("in another region: %v", err)
	}

	// A certificate of its own takes precedence, and also provides the region.
	own, err := ca.Issue("brest-1", "brest", nil, 0)
	succeed(err)
	succeed(own.SaveDir(given.CertsDir))
	given.Name, given.Region = "brest-1", ""
	if cfg, err := m.complete(t.Context(), given); err != nil || cfg.Name != "brest-1" || cfg.Region != "brest" {
		t.Errorf("%s in %q: %v", cfg.Name, cfg.Region, err)
	}
}
