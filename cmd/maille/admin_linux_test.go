package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"maille/node/config"
)

// TestAdminCredential runs commands as root and as nobody against a node that has a short API secret.
func TestAdminCredential(t *testing.T) {
	t.Parallel()
	if testing.Short() || os.Geteuid() != 0 {
		t.Skip("starts processes as another user, which needs root")
	}
	const nobody = 65534
	ctx, cancel := context.WithTimeout(t.Context(), stepTimeout)
	defer cancel()
	dir, ports := t.TempDir(), freePorts(t, 5)
	output(t, "cert", "ca", "--dir", dir+"/ca")
	output(t, "cert", "node", "--ca", dir+"/ca", "--name", "paris", "--region", "paris", "--dir", dir+"/certs")
	p := &process{admin: fmt.Sprintf("127.0.0.1:%d", ports[4]), file: dir + "/node.yaml", log: new(safeBuffer)}
	text := fmt.Sprintf(`{name: paris, region: paris, bind: 127.0.0.1, advertise: 127.0.0.1, data_dir: data, certs_dir: certs, audit: {dir: audit},
  ports: {signal: %d, ice_tcp: %d, media_udp: %[2]d, link: %d, cluster: %[3]d, gossip: %d}, admin: "%s", bootstrap_expect: 1,
  gossip_keys: [MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=], keys: {APIshort: secret1}}`, ports[0], ports[1], ports[2], ports[3], p.admin)
	if err := os.WriteFile(p.file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p.start(ctx, t)
	stop := func() { cancel(); _ = p.cmd.Wait() }
	defer stop()
	for !statusOf(p).GetQuorum() {
		if ctx.Err() != nil {
			t.Fatalf("no quorum:\n%s", p.log)
		}
		time.Sleep(100 * time.Millisecond)
	}
	expect := func(uid uint32, token, command string, ok bool, want string) string {
		t.Helper()
		cmd := maille(ctx, append(strings.Fields(command), "--admin", p.admin)...)
		cmd.Path, cmd.Dir = "/proc/self/exe", "/" // nobody cannot enter the directory of the test binary
		cmd.Env = append(cmd.Env, config.AdminTokenEnv+"="+token)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
		out, err := cmd.CombinedOutput()
		if (err == nil) != ok || !strings.Contains(string(out), want) {
			t.Errorf("uid %d, %s: %v, want %q in:\n%s", uid, command, err, want, out)
		}
		return string(out)
	}

	tokenFile := dir + "/data/admin.token"
	expect(nobody, "", "status", true, "API key APIshort is shorter")
	expect(nobody, "", "room list", false, "use sudo")
	expect(nobody, "", "keys add APIstolen", false, tokenFile)
	expect(nobody, "", "cluster snapshot save "+dir+"/stolen", false, tokenFile)
	expect(nobody, "wrong", "node log-level debug", false, "token is wrong")
	token, err := os.ReadFile(tokenFile)
	if err != nil {
		t.Fatal(err)
	}
	expect(nobody, string(token), "node log-level info", true, "log level set")
	added := expect(0, "", "keys add APInew", true, "APInew")
	expect(0, "", "cluster snapshot save "+dir+"/saved", true, "saved")
	expect(0, "", "keys withdraw APIshort --now", true, "APIshort")
	if out := expect(0, "", "status --restart-safe", false, "NOT safe"); strings.Contains(out, "is shorter") {
		t.Errorf("a revoked key is still reported as weak:\n%s", out)
	}

	// This makes nobody a user whom the node cannot identify but who can read the token, like its own user on macOS.
	for _, path := range []string{filepath.Dir(dir), dir, dir + "/data", tokenFile} {
		if err := os.Chown(path, nobody, nobody); err != nil {
			t.Fatal(err)
		}
	}
	expect(nobody, "", "node undrain", true, "accepting")

	stop()
	var logged string
	files, _ := filepath.Glob(dir + "/audit/*")
	for _, file := range files {
		b, _ := os.ReadFile(file)
		logged += string(b)
	}
	for _, want := range []string{
		`"admin_call_refused","caller":"uid 65534","method":"ChangeKey add api","target":"APIstolen"`,
		`"admin_call_refused","caller":"uid 65534","method":"Snapshot"`,
		`"admin_call","caller":"uid 0","method":"ChangeKey add api","target":"APInew","result":"ok"`,
		`"admin_call","caller":"uid 0","method":"ChangeKey withdraw api now","target":"APIshort"`,
		`"admin_call","caller":"uid 0","method":"Snapshot"`,
		`"admin_call","caller":"uid 65534 with the admin token","method":"Undrain"`,
	} {
		if !strings.Contains(logged, want) {
			t.Errorf("the audit log lacks %s:\n%s", want, logged)
		}
	}
	for _, secret := range []string{regexp.MustCompile(`[A-Z2-7]{32,}`).FindString(added), strings.TrimSpace(string(token))} {
		if strings.Contains(logged+p.log.String(), secret) {
			t.Errorf("a log contains the secret %q", secret)
		}
	}
}
