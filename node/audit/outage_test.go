package audit

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"maille/mesh"
	"maille/node/audit/forward"
	"maille/node/config"
)

// machine is a collector behind a network that can drop all packets without reporting it.
type machine struct {
	mesh.Net

	mu          sync.Mutex // guards the fields below, and those of the sockets
	unreachable bool
	sockets     []*socket
	lines       []string
}

// socket is the node's end of a TCP connection. Like a kernel, it accepts writes that it cannot deliver, and continues
// to retransmit them after Close.
type socket struct {
	net.Conn
	m       *machine
	ended   context.Context
	end     context.CancelCauseFunc
	pending []string
	discard bool // on Close
}

func (m *machine) DialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	m.mu.Lock()
	if m.unreachable {
		m.mu.Unlock()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	defer m.mu.Unlock()
	s := &socket{m: m}
	s.ended, s.end = context.WithCancelCause(context.Background())
	m.sockets = append(m.sockets, s)
	return s, nil
}

func (m *machine) vanish() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unreachable = true
}

// reappear ends an outage. A machine that has rebooted resets its connections.
func (m *machine) reappear(rebooted bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unreachable = false
	for _, s := range m.sockets {
		if rebooted {
			s.end(syscall.ECONNRESET)
		} else {
			m.lines = append(m.lines, s.pending...)
			s.pending = nil
		}
	}
	if rebooted {
		m.sockets = nil
	}
}

func (s *socket) Write(message []byte) (int, error) {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if err := context.Cause(s.ended); err != nil {
		return 0, err
	}
	line := strings.SplitN(string(message), " ", 9)[8] + "\n"
	if s.m.unreachable {
		s.pending = append(s.pending, line)
	} else {
		s.m.lines = append(s.m.lines, line)
	}
	return len(message), nil
}

func (s *socket) Unacknowledged() (int, error) {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	return len(s.pending), nil
}

func (s *socket) Read([]byte) (int, error) {
	<-s.ended.Done()
	return 0, context.Cause(s.ended)
}

func (s *socket) SetWriteDeadline(time.Time) error { return nil }

func (s *socket) SetLinger(seconds int) error {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	s.discard = seconds == 0
	return nil
}

func (s *socket) Close() error {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if s.end(net.ErrClosed); s.discard {
		s.m.sockets = slices.DeleteFunc(s.m.sockets, func(other *socket) bool { return other == s })
	}
	return nil
}

// Every line reaches the collector or lies in a gap that the collector receives, whenever its machine vanishes and
// the node stops or crashes.
func TestSilentOutages(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 0))
				m, data, cfg := new(machine), t.TempDir(), config.Audit{Dir: t.TempDir(), Forward: remote}
				n := startNode(t, m, data, cfg)
				write := func() {
					n.write(t, 1+random.IntN(5))
					time.Sleep([]time.Duration{0, time.Second, 20 * time.Second, 3 * time.Minute}[random.IntN(4)])
				}
				for range 4 {
					write()
					m.vanish()
					write()
					switch random.IntN(4) {
					case 0:
						_ = n.Close()
						n = startNode(t, m, data, cfg)
					case 1: // a crash leaves the data directory as it is
						time.Sleep(3 * time.Second)
						left := t.TempDir()
						must(t, os.CopyFS(left, os.DirFS(data)))
						_ = n.Close()
						data = left
						n = startNode(t, m, data, cfg)
					}
					write()
					m.reappear(random.IntN(2) == 0)
				}
				time.Sleep(time.Minute)
				_ = n.Close()
				written, _ := lines(t, cfg.Dir)
				if missing := unaccounted(t, written, m.lines); missing > 0 {
					t.Errorf("%d of %d lines were neither delivered nor reported as lost", missing, len(written))
				}
				if r := verifyCopy(t, m.lines); r.Bad != nil {
					t.Errorf("the collector's copy: %v", r.Bad)
				}
			})
		})
	}
}

// unaccounted counts the written lines that are neither among the received ones, nor in one of their gaps.
func unaccounted(t *testing.T, written, received []string) (count int) {
	covered := slices.Clone(received)
	for _, line := range received {
		var e Entry
		must(t, json.Unmarshal([]byte(line), &e))
		if e.Event == forward.GapEvent {
			end := 1 + slices.IndexFunc(written, func(l string) bool { return hashOf([]byte(strings.TrimSpace(l))) == e.Previous })
			if int(e.Lost) > end {
				t.Fatalf("%s covers lines that were never written", line)
			}
			covered = append(covered, written[end-int(e.Lost):end]...)
		}
	}
	for _, line := range written {
		if !slices.Contains(covered, line) {
			count++
		}
	}
	return count
}

func TestVanishedCollectorIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(machine)
		n := startNode(t, m, "", config.Audit{Forward: remote})
		defer n.Close()
		time.Sleep(time.Second)
		m.vanish()
		n.write(t, 1)
		time.Sleep(20 * time.Second)
		n.reports(t, "paris-1 cannot forward its audit log")
	})
}
