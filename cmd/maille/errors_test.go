package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"maille/mesh"
	"maille/node/auth"
	"maille/node/config"
)

// run executes a command line in this process.
func run(args ...string) (string, error) {
	cmd := root()
	var out bytes.Buffer
	cmd.SetOut(&out)
	cmd.SetArgs(args)
	err := cmd.Execute()
	return strings.TrimSpace(out.String()), err
}

// The error for an invalid command line includes a valid example.
func TestUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"room show":             "maille room show standup",
		"config check":          "maille config check node.yaml",
		"audit verify":          "maille audit verify /var/log/maille/audit",
		"audit verify /nowhere": "audit.dir",
		"dev -c /nowhere":       "specify an existing file",
		"dev --webhook here":    `"here" is not an http:// or https:// URL`,
		"serve --bogus":         "maille serve --help",
		"token create":          "maille token create --room",
		"token create --ttl no": "maille token create --help",
		"token create -c /nowhere --room r --identity i": "specify an existing file",
		"bench run":                                     "maille bench run meeting-30",
		"bench run nothing":                             "drain, flash-crowd",
		"bench run /":                                   "is not a regular file",
		"bench run drain --wan mars":                    "lan, france",
		"bench run drain --slo fast":                    "e2e.p99<250ms",
		"bench run drain --duration 0s":                 "is not between 0 and",
		"bench run meeting-30 --target here":            "ws://127.0.0.1:7880",
		"bench run meeting-30 --num-per-second 0":       "greater than 0",
		"bench run drain --target ws://192.0.2.1":       "leave out --target",
		"bench run meeting-30 --subscribers -1":         "nobody joins",
		"bench versus ws://192.0.2.1":                   "two URLs",
		"bench versus ws://a ws://b --metrics a:1":      "one for each",
		"bench versus ws://192.0.2.1 here":              "ws://127.0.0.1:7880",
		"bench versus ws://a ws://b --scenario nothing": "use one of cameras-150, chaos-cut",
		"bench versus ws://a ws://b --rounds 0":         "--rounds",
		"bench compare /nowhere /nowhere":               "maille bench run --out",
		"bench sample nothing":                          "use one of cameras-150, chaos-cut",
	} {
		if _, err := run(strings.Fields(line)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("maille %s: %v, want it to say %q", line, err, want)
		}
	}
}

// Every command belongs to a help group. maille help prints manual pages, with links rewritten as help commands.
func TestHelp(t *testing.T) {
	names := make(map[string]bool)
	for _, c := range root().Commands() {
		if names[c.Name()] {
			t.Errorf("two commands or manual pages are named %s", c.Name())
		}
		names[c.Name()] = true
		if c.Runnable() && c.GroupID == "" && c.Name() != "version" || c.Short == "" {
			t.Errorf("%s is in no group, or has no description", c.Name())
		}
	}
	got, err := run("help", "visio")
	if err != nil || !strings.HasPrefix(got, "Use it with La Suite Meet\n") || !strings.Contains(got, "LIVEKIT_API_URL") ||
		!strings.Contains(got, "(maille help agents)") || strings.Contains(got, ".md") {
		t.Errorf("%v\n%s", err, got)
	}
	if got, err := run("help", "limits"); err != nil || !strings.Contains(got, "| Refreshed token |") || strings.Contains(got, "<!--") {
		t.Errorf("want the tables without their comments: %v\n%s", err, got)
	}
}

// Operating system errors come with a hint.
func TestExplain(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want string
	}{
		{syscall.EADDRNOTAVAIL, "ip -brief address"},
		{syscall.ENOSPC, "df -h"},
		{fs.ErrPermission, "--data-dir"},
		{&mesh.PortDeniedError{Err: syscall.EACCES}, "setcap cap_net_bind_service=p"},
	} {
		if got := explain(fmt.Errorf("wrapped: %w", tt.err), config.Config{}); !strings.Contains(got.Error(), tt.want) {
			t.Errorf("%v: %v", tt.err, got)
		}
	}
}

func TestTokenUsesConfiguredKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.yaml")
	keys := map[string]string{"APIb": strings.Repeat("b", 32), "APIa": strings.Repeat("a", 32)}
	if err := os.WriteFile(file, []byte("keys: {APIb: "+keys["APIb"]+", APIa: "+keys["APIa"]+"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"APIa", "APIb"} {
		args := []string{"token", "create", "-c", file, "--room", "r", "--identity", "i"}
		if key != "APIa" { // the first key is the default
			args = append(args, "--key", key)
		}
		token, err := run(args...)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := (&auth.Verifier{Keys: map[string]string{key: keys[key]}}).Verify(token); err != nil {
			t.Errorf("%s: %v", key, err)
		}
	}
	if _, err := run("token", "create", "-c", file, "--key", "APIc", "--room", "r", "--identity", "i"); err == nil || !strings.Contains(err.Error(), "APIa, APIb") {
		t.Errorf("an unknown key: %v", err)
	}
}
