package audit

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"maille/mesh"
	"maille/node/config"
)

const collectorAddress = "192.0.2.2:514"

// namespace is a network namespace that lasts as long as a test.
type namespace struct {
	mesh.Net
	thread int
	work   chan func()
}

func newNamespace(t *testing.T) *namespace {
	n, ready := &namespace{work: make(chan func())}, make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
		n.thread = unix.Gettid()
		ready <- unix.Unshare(unix.CLONE_NEWNET)
		for do := range n.work {
			do()
		}
	}()
	t.Cleanup(func() { close(n.work) })
	must(t, <-ready)
	return n
}

func (n *namespace) do(work func()) {
	done := make(chan struct{})
	n.work <- func() { work(); close(done) }
	<-done
}

func (n *namespace) ip(t *testing.T, commands ...string) {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin, cmd.Stderr = strings.NewReader(strings.Join(commands, "\n")), os.Stderr
	var err error
	n.do(func() { err = cmd.Run() })
	must(t, err)
}

func (n *namespace) DialContext(ctx context.Context, network, _ string) (conn net.Conn, err error) {
	n.do(func() { conn, err = mesh.OS.DialContext(ctx, network, collectorAddress) })
	return conn, err
}

// The collector's machine loses power, so it neither acknowledges the next lines nor closes its connection.
func TestRealPowerFailure(t *testing.T) {
	dir := realCollectors(t)
	selfSigned(t, dir+"/server")
	pair, err := tls.LoadX509KeyPair(dir+"/server.crt", dir+"/server.key")
	must(t, err)
	for _, cfg := range []config.Audit{{Forward: "tcp://127.0.0.1"}, {Forward: "tls://127.0.0.1", TLSCA: dir + "/server.crt"}} {
		t.Run(cfg.Forward[:3], func(t *testing.T) {
			t.Parallel()
			near, far, c := newNamespace(t), newNamespace(t), &collector{t: t}
			near.ip(t, fmt.Sprint("link add near type veth peer name far netns ", far.thread), "addr add 192.0.2.1/24 dev near", "link set near up")
			far.ip(t, "addr add 192.0.2.2/24 dev far", "link set far up")
			var ln net.Listener
			var err error
			far.do(func() { ln, err = net.Listen("tcp", collectorAddress) })
			must(t, err)
			defer ln.Close()
			go func() {
				for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
					_ = conn.(*net.TCPConn).SetLinger(0)
					c.mu.Lock()
					c.conns = append(c.conns, conn)
					c.mu.Unlock()
					if cfg.TLSCA != "" {
						conn = tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{pair}})
					}
					go c.serve(conn, healthy)
				}
			}()
			cfg.Dir = t.TempDir()
			n := startNode(t, near, "", cfg)
			defer n.Close()
			n.log.Write(Entry{Event: Join, Participant: "before"})
			until(t, "the first line arrives", func() bool { return len(c.received()) == 1 })

			far.ip(t, "link set far down")
			c.become(healthy)
			n.log.Write(Entry{Event: Join, Participant: "meanwhile"})
			for end := time.Now().Add(20 * time.Second); len(n.problems()) == 0 && time.Now().Before(end); {
				time.Sleep(50 * time.Millisecond)
			}
			n.reports(t, "cannot forward its audit log")

			far.ip(t, "link set far up")
			n.log.Write(Entry{Event: Join, Participant: "after"})
			until(t, "the last line arrives", func() bool {
				return slices.ContainsFunc(c.received(), func(line string) bool { return strings.Contains(line, `"after"`) })
			})
			if written, _ := lines(t, cfg.Dir); unaccounted(t, written, c.received()) > 0 {
				t.Errorf("got %q\nwant %q", c.received(), written)
			}
		})
	}
}
