package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The test stands in for systemd. A node reports when it is ready and when it has joined its cluster. After SIGTERM it
// reports that it is draining and how long that may take.
func TestSystemdNotifications(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("slow")
	}
	ctx, cancel := context.WithTimeout(t.Context(), stepTimeout)
	defer cancel()
	dir := t.TempDir()
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "notify"), Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	output(t, "cert", "ca", "--dir", filepath.Join(dir, "ca"))
	output(t, "cert", "node", "--ca", filepath.Join(dir, "ca"), "--name", "paris-1", "--region", "paris", "--dir", filepath.Join(dir, "certs"))
	p := freePorts(t, 7)
	file := filepath.Join(dir, "node.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, `name: paris-1
region: paris
bind: 127.0.0.1
advertise: 127.0.0.1
data_dir: data
certs_dir: certs
ports: {signal: %d, ice_tcp: %d, media_udp: %d, link: %d, cluster: %d, gossip: %d}
admin: 127.0.0.1:%d
gossip_keys: [MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=]
bootstrap_expect: 1
drain_s: 70
keys: {%s: %s}
`, p[0], p[1], p[2], p[3], p[4], p[5], p[6], processKey, processSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := maille(ctx, "serve", "-c", file)
	cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+socket.LocalAddr().String())
	cmd.Dir = "/" // systemd starts services in /
	log := new(safeBuffer)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		cancel()
		_ = cmd.Wait() // already called if the test passed
		if t.Failed() {
			t.Log(log)
		}
	}()
	expect := func(want ...string) {
		t.Helper()
		if err := socket.SetReadDeadline(time.Now().Add(stepTimeout)); err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 4096)
		n, err := socket.Read(b)
		if err != nil {
			t.Fatalf("did not receive %s: %v", want, err)
		}
		for _, w := range want {
			if !strings.Contains("\n"+string(b[:n])+"\n", "\n"+w) {
				t.Errorf("received %q, want %s", b[:n], w)
			}
		}
	}
	expect("READY=1\n", "STATUS=waiting for the other nodes")
	expect("STATUS=serving region paris in cluster maille\n")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	expect("STOPPING=1\n", "STATUS=moving clients", "EXTEND_TIMEOUT_USEC=100000000\n")
	if err := cmd.Wait(); err != nil {
		t.Errorf("after SIGTERM: %v", err)
	}
}
