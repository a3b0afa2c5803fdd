package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	adminpb "maille/proto/admin"
)

// bench/integration tests what each setting does after a reload.
func TestReloadOneServer(t *testing.T) {
	t.Parallel()
	all := newServers(t, 1)
	s := all.add("paris")
	edit := func(key, more string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(s.dir, "node.yaml"), []byte("name: paris\nkeys: {"+key+": "+processSecret+"}\n"+more), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(line, want string) {
		t.Helper()
		if got := s.output(t, line); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	edit("first", "")
	all.run(s, "serve", "-c", "node.yaml")
	all.await(s, "running", func(*adminpb.StatusResponse) bool { return true })
	expect("status --wait-restart", "fewer than three nodes")
	expect("node reload --json", `{"applied":null,"needs_restart":null}`)

	edit("second", "drain: 3")
	if _, err := run("node", "reload", "--admin", s.admin); err == nil || !strings.Contains(err.Error(), `node.yaml:3: unknown key "drain"`) {
		t.Errorf("an invalid file: %v", err)
	}
	expect("keys list", "first")
	expect("status", "rejected its edited configuration")

	edit("second", "drain_s: 3")
	if err := s.cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	all.await(s, "reloaded", func(status *adminpb.StatusResponse) bool {
		return slices.ContainsFunc(status.Problems, func(p *adminpb.Problem) bool { return p.Text == "needs a restart to apply drain_s" })
	})
	expect("keys list", "second")

	edit("second", "drain_s: 3\nlog_level: warn")
	expect("node reload", "applied: log_level\nneeds a restart: drain_s\n")
}
