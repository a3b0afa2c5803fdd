package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
)

// Documentation addresses (RFC 5737, RFC 3849) on a veth pair between two network namespaces. By default the kernel
// sends from 192.0.2.1 and 2001:db8::2, the interface's first IPv4 address and last IPv6 address.
var (
	nodeAddrs   = []string{"192.0.2.1/24", "192.0.2.2/24", "2001:db8::1/64", "2001:db8::2/64"}
	clientAddrs = []string{"192.0.2.9/24", "2001:db8::9/64"}
)

const (
	privateAddr = "192.0.2.1"
	behindNAT   = "198.51.100.7" // not on any interface; a NAT translates it to privateAddr
)

// joinEnv makes this test binary act as a client. It contains "tcp" or "udp", followed by the node's URL.
const joinEnv = "MAILLE_TEST_JOIN"

// connectTimeout is far longer than ICE takes between two local namespaces.
const connectTimeout = 20 * time.Second

// A client reaches a node at its advertised address, even if that is not the first address of
// the host or belongs to a 1:1 NAT. The test needs real sockets, because the kernel chooses the
// source address of the node's packets.
func TestClientReachesAdvertisedAddress(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("slow")
	}
	if join := os.Getenv(joinEnv); join != "" {
		joinFromNamespace(t, join)
		return
	}
	if os.Geteuid() != 0 {
		t.Skip("needs root to make network namespaces")
	}
	for _, tt := range []struct{ name, advertise, media string }{
		{"second address, UDP", "192.0.2.2", "udp"},
		{"second address, TCP", "192.0.2.2", "tcp"},
		{"other IPv6 address, UDP", "2001:db8::1", "udp"},
		{"1:1 NAT, UDP", behindNAT, "udp"},
		{"1:1 NAT, TCP", behindNAT, "tcp"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			node, clientNS := newNamespace(t), newNamespace(t)
			node.run(t, "ip", "link", "add", "cable", "type", "veth", "peer", "name", "cable", "netns", clientNS.pid())
			node.addresses(t, nodeAddrs)
			clientNS.addresses(t, clientAddrs)
			if tt.advertise == behindNAT {
				clientNS.run(t, "ip", "route", "add", behindNAT, "via", privateAddr)
				node.translate(t, behindNAT, privateAddr)
			}
			node.serve(t, tt.advertise)
			c := clientNS.command(t.Context(), os.Args[0], "-test.run", "^TestClientReachesAdvertisedAddress$", "-test.v")
			c.Env = append(os.Environ(), joinEnv+"="+tt.media+" ws://"+net.JoinHostPort(tt.advertise, "7880"))
			if out, err := c.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

// joinFromNamespace runs in the client's process.
func joinFromNamespace(t *testing.T, join string) {
	media, url, _ := strings.Cut(join, " ")
	poll(t, "the node is ready", func() bool {
		res, err := http.Get("http" + strings.TrimPrefix(url, "ws") + "/readyz")
		if err != nil {
			return false
		}
		_ = res.Body.Close()
		return res.StatusCode == http.StatusOK
	})
	http.DefaultClient.CloseIdleConnections()
	token, err := auth.Mint(processKey, processSecret, &auth.Claims{
		Identity: "ann", Video: &auth.Grants{RoomJoin: true, Room: "standup"},
	}, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), connectTimeout)
	defer cancel()
	c, err := client.Connect(ctx, client.Options{URL: url, Token: token, TCP: media == "tcp"})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
}

// namespace is a network namespace. It lives as long as the holder process.
type namespace struct{ holder *exec.Cmd }

func newNamespace(t *testing.T) namespace {
	t.Helper()
	for _, tool := range []string{"ip", "nsenter"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("needs %s (packages iproute2 and util-linux)", tool)
		}
	}
	ns := namespace{exec.Command("sleep", "infinity")}
	ns.holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := ns.holder.Start(); err != nil {
		t.Skip("this kernel or container does not allow new network namespaces: ", err)
	}
	t.Cleanup(func() {
		_ = ns.holder.Process.Kill()
		_ = ns.holder.Wait()
	})
	return ns
}

func (ns namespace) pid() string { return strconv.Itoa(ns.holder.Process.Pid) }

// command returns a command that runs in the namespace.
func (ns namespace) command(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "nsenter", append([]string{"-t", ns.pid(), "-n", "--"}, args...)...)
}

func (ns namespace) run(t *testing.T, args ...string) {
	t.Helper()
	if out, err := ns.command(t.Context(), args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// addresses assigns addresses to the veth interface of the namespace.
func (ns namespace) addresses(t *testing.T, addrs []string) {
	t.Helper()
	ns.run(t, "ip", "link", "set", "lo", "up")
	ns.run(t, "ip", "link", "set", "cable", "up")
	for _, a := range addrs {
		ns.run(t, "ip", "addr", "add", a, "dev", "cable", "nodad")
	}
}

// translate sets up a 1:1 NAT: packets sent to public arrive at private, and replies come from public.
func (ns namespace) translate(t *testing.T, public, private string) {
	t.Helper()
	if _, err := exec.LookPath("nft"); err != nil {
		t.Skip("needs nft (package nftables)")
	}
	ns.run(t, "nft", fmt.Sprintf("table ip nat { chain in { type nat hook prerouting priority dstnat; ip daddr %s dnat to %s; }; }", public, private))
}

// serve starts a node that listens on all addresses, and stops it when the test ends.
func (ns namespace) serve(t *testing.T, advertise string) {
	t.Helper()
	dir := t.TempDir()
	output(t, "cert", "ca", "--cluster", "maille", "--dir", filepath.Join(dir, "ca"))
	output(t, "cert", "node", "--ca", filepath.Join(dir, "ca"), "--name", "paris", "--region", "paris", "--dir", filepath.Join(dir, "certs"))
	file := filepath.Join(dir, "node.yaml")
	text := fmt.Sprintf(`name: paris
region: paris
advertise: %[1]s
data_dir: %[2]s/data
certs_dir: %[2]s/certs
gossip_keys: [MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=]
bootstrap_expect: 1
keys: {%[3]s: %[4]s}
`, advertise, dir, processKey, processSecret)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	log := new(safeBuffer)
	cmd := ns.command(ctx, os.Args[0], "serve", "-c", file)
	cmd.Env = append(os.Environ(), "MAILLE_TEST_RUN=1")
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // nsenter has exec'd the node
	cmd.WaitDelay = stepTimeout
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("--- node\n%s", log)
		}
	})
}
