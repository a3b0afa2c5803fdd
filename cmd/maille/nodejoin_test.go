package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"maille/mesh/enroll"
	"maille/mesh/identity"
	"maille/node/config"
)

// joinCommand extracts a node's token from the output of maille node token.
func joinCommand(log *safeBuffer, name string) string {
	found := regexp.MustCompile(name + `, region \w+:\n +MAILLE_JOIN=(\S+) maille node join`).FindStringSubmatch(log.String())
	if found == nil {
		return ""
	}
	return found[1]
}

// One node bootstraps a mesh and another joins it, each with a single command and without copying files.
func TestNodesJoinWithOneCommand(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("slow")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*stepTimeout)
	dir := t.TempDir()
	output(t, "cert", "ca", "--dir", filepath.Join(dir, "ca"))
	p := freePorts(t, 7*2+1)
	file := filepath.Join(dir, "mesh.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, `seeds: ["127.0.0.1:%d", "127.0.0.1:%d"]
gossip_keys: [MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=]
bootstrap_expect: 1
keys: {%s: %s}
`, p[5], p[12], processKey, processSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	var all []*process
	defer func() {
		cancel()
		for _, p := range all {
			_ = p.cmd.Wait()
			if t.Failed() {
				t.Logf("--- %s\n%s", p.name, p.log)
			}
		}
	}()
	start := func(p *process, environ string, args ...string) *process {
		t.Helper()
		p.cmd, p.log = maille(ctx, args...), new(safeBuffer)
		p.cmd.Env = append(p.cmd.Env, environ)
		p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
		if err := p.cmd.Start(); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
		return p
	}
	for i, name := range []string{"paris-1", "lyon-1"} {
		args := []string{"node", "token", name, "-c", file, "--ca", filepath.Join(dir, "ca"), "--listen", fmt.Sprintf("127.0.0.1:%d", p[14])}
		if i == 0 {
			args = append(args, "--first")
		}
		issuer := start(&process{name: "issuer of " + name}, "", args...)
		home := filepath.Join(dir, name)
		if err := os.MkdirAll(home, 0o755); err != nil {
			t.Fatal(err)
		}
		written := config.Sample() // as installed by the Debian package
		if i == 1 {
			written = []byte("name: lyon\nregion: lyon\nroom: {max_participants: 40}\n") // partly filled in by hand
		}
		if err := os.WriteFile(filepath.Join(home, "node.yaml"), written, 0o644); err != nil {
			t.Fatal(err)
		}
		poll(t, "the command for "+name, func() bool { return joinCommand(issuer.log, name) != "" })
		ports := p[7*i:]
		node := start(&process{name: name, admin: fmt.Sprintf("127.0.0.1:%d", ports[6])}, config.JoinEnv+"="+joinCommand(issuer.log, name),
			"node", "join", "--serve", "--dir", home, "--data-dir", home+"/data", "--bind", "127.0.0.1", "--admin", fmt.Sprintf("127.0.0.1:%d", ports[6]),
			"--ports-signal", fmt.Sprint(ports[0]), "--ports-ice-tcp", fmt.Sprint(ports[1]), "--ports-media-udp", fmt.Sprint(ports[2]),
			"--ports-link", fmt.Sprint(ports[3]), "--ports-cluster", fmt.Sprint(ports[4]), "--ports-gossip", fmt.Sprint(ports[5]))
		if err := issuer.cmd.Wait(); err != nil || !strings.Contains(issuer.log.String(), name+" (127.0.0.1) has received its certificate") {
			t.Fatalf("the issuer: %v\n%s", err, issuer.log)
		}
		poll(t, name+" in the mesh", func() bool {
			s := statusOf(node)
			return s != nil && s.Leader == "paris-1" && len(s.Nodes) == i+1 && linksUp(s) == i
		})
		output(t, "config", "check", filepath.Join(home, "node.yaml"))
		if cfg, err := config.Read(filepath.Join(home, "node.yaml")); err != nil || cfg.Name != name || cfg.Room.MaxParticipants != uint32(40*i) {
			t.Errorf("%s is %s, its rooms take %d people, %v", name, cfg.Name, cfg.Room.MaxParticipants, err)
		}
	}
	// Redeeming a token on a machine that is already a node renews its certificate.
	home := filepath.Join(dir, "lyon-1")
	certificate := filepath.Join(home, "certs", "node.crt")
	before, err := os.ReadFile(certificate)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"nice-1": "maille node token lyon-1", "lyon-1": "has a new certificate"} {
		issuer := start(&process{name: "issuer again"}, "", "node", "token", name, "-c", file, "--ca", filepath.Join(dir, "ca"), "--listen", fmt.Sprintf("127.0.0.1:%d", p[14]))
		poll(t, "the command", func() bool { return joinCommand(issuer.log, name) != "" })
		again := maille(ctx, "node", "join", "--dir", home)
		again.Env = append(again.Env, config.JoinEnv+"="+joinCommand(issuer.log, name))
		if out, _ := again.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("a token for %s: %s", name, out)
		}
		_ = issuer.cmd.Wait()
	}
	id, err := identity.LoadDir(filepath.Join(home, "certs"))
	if err != nil || id.Name() != "lyon-1" {
		t.Errorf("the certificate is of %s, %v", id.Name(), err)
	}
	if after, err := os.ReadFile(certificate); err != nil || bytes.Equal(before, after) {
		t.Errorf("the certificate is as before, %v", err)
	}
}

func TestNodeJoinErrors(t *testing.T) {
	dir := t.TempDir()
	output(t, "cert", "ca", "--dir", filepath.Join(dir, "ca"))
	empty := filepath.Join(dir, "empty.yaml")
	output(t, "cert", "node", "--ca", filepath.Join(dir, "ca"), "--name", "paris-1", "--region", "paris", "--dir", filepath.Join(dir, "certs"))
	partial := filepath.Join(dir, "begun")
	if err := os.Mkdir(partial, 0o700); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{
		empty: "", filepath.Join(dir, "node.yaml"): "name: paris-1\ncerts_dir: certs\n",
		filepath.Join(partial, "node.yaml"): "name: paris-2\ncerts_dir: certs\nports: {signal: 70000}\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct{ token, line, want string }{
		{"", "node token", "maille node token lyon-2 -c"},
		{"", fmt.Sprintf("node token lyon-2 --admin 127.0.0.1:%d", freePorts(t, 1)[0]), "maille node token lyon-2 -c"},
		{"", "node token Lyon-2 -c " + empty + " --ca " + dir + "/ca", "maille node token lyon-2 -c " + empty},
		{enroll.Token{Issuer: "192.0.2.1:7885"}.String(), "node join --dir " + partial, "the token is still valid"},
		{"", "node token lyon-2 -c " + empty + " --ca /nowhere", "maille cert ca"},
		{"", "node token lyon-2 -c " + empty + " --listen 127.0.0.1:0 --ca " + dir + "/ca", "fix this in " + empty},
		{"", "node join --dir " + dir, "is already a node"},
		{"", "node join --dir " + dir + "/new", "`maille node token`"},
		{"x", "node join --dir " + dir + "/new", "copy the whole command"},
	} {
		t.Setenv(config.JoinEnv, tt.token)
		if _, err := run(strings.Fields(tt.line)...); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("maille %s: %v, want it to say %q", tt.line, err, tt.want)
		}
	}
	if _, err := os.Stat(dir + "/new"); err == nil {
		t.Error("a failed join left a directory")
	}
}

// A new mesh waits only for the nodes that were issued a token.
func TestBootstrapExpect(t *testing.T) {
	for _, tt := range []struct{ written, names, want int }{{0, 3, 3}, {5, 3, 3}, {3, 1, 3}, {0, 1, 1}, {3, 7, 5}} {
		if got := bootstrapExpect(tt.written, tt.names); got != tt.want {
			t.Errorf("bootstrap_expect: %d and %d names: %d, want %d", tt.written, tt.names, got, tt.want)
		}
	}
}
