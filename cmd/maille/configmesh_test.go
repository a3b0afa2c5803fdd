package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"maille/node/config"
)

// The configuration of a new mesh contains its nodes' addresses and freshly generated keys.
func TestConfigMesh(t *testing.T) {
	keys := make(map[string]bool)
	for range 2 {
		text, err := run("config", "mesh", "192.0.2.10", "2001:db8::1", "lyon-1.example.org", "192.0.2.20:7947")
		if err != nil {
			t.Fatal(err)
		}
		c, err := config.Parse("mesh.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if want := []string{"192.0.2.10:7946", "[2001:db8::1]:7946", "lyon-1.example.org:7946", "192.0.2.20:7947"}; !slices.Equal(c.Seeds, want) {
			t.Errorf("seeds %s", c.Seeds)
		}
		for id, secret := range c.Keys {
			keys[id], keys[secret], keys[string(c.GossipKeys[0])] = true, true, true
		}
	}
	if len(keys) != 6 {
		t.Errorf("%d different keys in two meshes", len(keys))
	}
	for _, args := range [][]string{{"config", "mesh"}, {"config", "mesh", "here:there"}} {
		if _, err := run(args...); err == nil || !strings.Contains(err.Error(), configMeshExample) {
			t.Errorf("%s: %v", args, err)
		}
	}
}

// When the first tokens are requested without any prior setup, each error names the next command to run.
func TestFirstTokenReportsMissingSteps(t *testing.T) {
	dir := t.TempDir()
	file, ca := filepath.Join(dir, "mesh.yaml"), filepath.Join(dir, "ca")
	token := []string{"node", "token", "paris-1", "--first", "-c", file, "--ca", ca, "--listen", "nowhere"}
	if _, err := run(token...); err == nil || !strings.Contains(err.Error(), "maille cert ca --dir "+ca) {
		t.Error("without an authority:", err)
	}
	if _, err := run("cert", "ca", "--dir", ca); err != nil {
		t.Fatal(err)
	}
	if _, err := run(token...); err == nil || !strings.Contains(err.Error(), "192.0.2.30 > "+file) {
		t.Error("without settings:", err)
	}
	text, err := run("config", "mesh", "192.0.2.10")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := run(token...); err == nil || !strings.Contains(err.Error(), "--listen") {
		t.Error("with both:", err)
	}
}

// An issuer on a private network warns that machines with public addresses cannot reach it.
func TestNeedsForwarding(t *testing.T) {
	public, private := []string{"lyon-1.example.org:7946", "192.0.2.10:7946"}, []string{"10.0.0.2:7946"}
	for _, tt := range []struct {
		addr  string
		seeds []string
		want  bool
	}{
		{"192.168.1.5:7885", public, true},
		{"[fd00::5]:7885", public, true},
		{"192.168.1.5:7885", private, false},
		{"192.168.1.5:7885", nil, false},
		{"192.0.2.1:7885", public, false},
		{"office.example.org:7885", public, false},
	} {
		if got := needsForwarding(tt.addr, tt.seeds); got != tt.want {
			t.Errorf("%s with %s: %v", tt.addr, tt.seeds, got)
		}
	}
}
