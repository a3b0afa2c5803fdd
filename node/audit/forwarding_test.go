package audit

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"maille/mesh"
	"maille/node/audit/forward"
	"maille/node/config"
	"maille/node/feature"
	adminpb "maille/proto/admin"
)

// testNode is the audit service of the node paris-1.
type testNode struct {
	*Service
	problems func() []*adminpb.Problem
}

func startNode(t *testing.T, network mesh.Net, dataDir string, c config.Audit) *testNode {
	t.Helper()
	n := new(testNode)
	var err error
	n.Service, err = New(feature.Deps{
		Config: config.Config{Name: "paris-1", DataDir: dataDir, Audit: c}, Net: network, Events: new(feature.Events),
		Log: slog.New(slog.DiscardHandler), Metrics: func(...prometheus.Collector) {},
		Problems: func(source func() []*adminpb.Problem) { n.problems = source },
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// write logs joins, and fails the test if they take virtual time before they are in the file.
func (n *testNode) write(t *testing.T, count int) {
	t.Helper()
	before, _ := n.stats()
	for i := range count {
		n.log.Write(Entry{Event: Join, Participant: fmt.Sprint(i)})
		if i%maxBatch == 0 {
			synctest.Wait()
		}
	}
	time.Sleep(flushInterval + time.Millisecond)
	if written, _ := n.stats(); written != before+uint64(count) {
		t.Errorf("%d of %d lines were written", written-before, count)
	}
}

func (n *testNode) reports(t *testing.T, want ...string) {
	t.Helper()
	matches := func(p *adminpb.Problem, text string) bool { return strings.Contains(p.Text, text) }
	if got := n.problems(); !slices.EqualFunc(got, want, matches) {
		t.Errorf("problems: %v, want %q", got, want)
	}
}

type health int

const (
	healthy   health = iota
	dead             // refuses connections
	silent           // never answers a connection attempt
	hung             // accepts connections, and reads nothing
	slow             // reads ten messages per second
	rejecting        // discards what arrives in 100 ms and closes, like a proxy without a backend
)

// collector is a syslog server for TCP, without buffers.
type collector struct {
	mesh.Net
	t *testing.T

	mu     sync.Mutex // guards the fields below
	health health
	conns  []net.Conn
	dials  int
	lines  []string
}

// become restarts the collector.
func (c *collector) become(h health) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.conns {
		_ = conn.Close()
	}
	c.health, c.conns = h, nil
}

func (c *collector) DialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	client, server := net.Pipe()
	c.mu.Lock()
	h := c.health
	c.dials++
	c.conns = append(c.conns, server)
	c.mu.Unlock()
	switch h {
	case dead:
		return nil, syscall.ECONNREFUSED
	case silent:
		<-ctx.Done()
		return nil, ctx.Err()
	case hung:
	default:
		go c.serve(server, h)
	}
	return client, nil
}

func (c *collector) serve(conn net.Conn, h health) {
	defer conn.Close()
	if h == rejecting {
		_, _ = conn.Read(make([]byte, 1))
		_ = conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		_, _ = io.Copy(io.Discard, conn)
		return
	}
	for r := bufio.NewReader(conn); ; {
		var size int
		if _, err := fmt.Fscanf(r, "%d", &size); err != nil {
			return
		}
		message := make([]byte, 1+size)
		if _, err := io.ReadFull(r, message); err != nil {
			return
		}
		if size > 8096 {
			c.t.Errorf("rsyslog would split a message of %d bytes", size)
		}
		c.mu.Lock()
		c.lines = append(c.lines, strings.SplitN(string(message[1:]), " ", 8)[7]+"\n")
		c.mu.Unlock()
		if h == slow {
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func (c *collector) received() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.lines)
}

func copyOf(lines []string) fstest.MapFS {
	return fstest.MapFS{"paris-1-2000-01-01.jsonl": {Data: []byte(strings.Join(lines, ""))}}
}

func verifyCopy(t *testing.T, lines []string) Result {
	t.Helper()
	all, err := VerifyForwarded(copyOf(lines))
	if err != nil {
		t.Fatal(err)
	}
	return all[0]
}

const remote = "tcp://collector"

var failures = map[string]health{"dead": dead, "silent": silent, "hung": hung, "slow": slow, "rejecting": rejecting}

// A failing collector delays neither the file nor the shutdown. The next start announces what the shutdown has dropped.
func TestFailingCollectorAtShutdown(t *testing.T) {
	for name, h := range failures {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, data := &collector{t: t, health: h}, t.TempDir()
				cfg := config.Audit{Dir: t.TempDir(), Forward: remote}
				n := startNode(t, c, data, cfg)
				n.write(t, 500)
				n.reports(t)
				synctest.Sleep(20 * time.Second)
				n.reports(t, "paris-1 cannot forward its audit log to tcp://collector")
				started := time.Now()
				_ = n.Close()
				if took := time.Since(started); took > 2*time.Second {
					t.Errorf("the shutdown took %v", took)
				}
				time.Sleep(time.Second)
				c.become(healthy)
				for _, want := range [][]string{{"did not forward"}, nil} {
					n = startNode(t, c, data, cfg)
					n.write(t, 1)
					n.reports(t, want...)
					_ = n.Close()
				}
				file, copied := verify(t, cfg.Dir), verifyCopy(t, c.received())
				// The slow collector has received a part of the last batch, which is also counted as lost.
				counted := copied.Lost == 500 || h == slow && copied.Lost < 500 && copied.Lines+int(copied.Lost) >= 502
				if file.Bad != nil || file.Lines != 502 || copied.Bad != nil || !counted || copied.Last != file.Last {
					t.Errorf("file: %+v\ncopy: %+v", file, copied)
				}
			})
		})
	}
}

func TestOutageLosesNothing(t *testing.T) {
	for name, h := range failures {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, dir := &collector{t: t}, t.TempDir()
				n := startNode(t, c, "", config.Audit{Dir: dir, Forward: remote})
				n.write(t, 3)
				time.Sleep(time.Second)
				c.become(h)
				n.write(t, 3)
				time.Sleep(time.Hour)
				c.become(healthy)
				time.Sleep(time.Minute)
				n.reports(t)
				n.log.Write(Entry{Event: Leave}) // which only the shutdown sends
				_ = n.Close()
				if want, _ := lines(t, dir); !slices.Equal(c.received(), want) || c.dials > 130 {
					t.Errorf("after %d connections:\n got %q\nwant %q", c.dials, c.received(), want)
				}
			})
		})
	}
}

// Without audit.dir, the stream announces an overflow even if no further line follows, and stays verifiable.
func TestQueueOverflow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &collector{t: t, health: dead}
		n := startNode(t, c, "", config.Audit{Forward: remote})
		n.write(t, 16384+16)
		time.Sleep(time.Minute)
		n.reports(t, "connection refused", "did not forward 16 audit log lines (queue full: 16,")
		c.become(healthy)
		time.Sleep(time.Minute)
		if got := c.received(); !strings.Contains(got[len(got)-1], `"event":"forwarding_gap","lost":16,`) {
			t.Errorf("the last line is %s", got[len(got)-1])
		}
		n.write(t, 1)
		time.Sleep(dropReportDuration)
		n.reports(t)
		_ = n.Close()
		_, dropped := n.stats()
		if r := verifyCopy(t, c.received()); r.Bad != nil || r.Lines != 16385 || r.Lost != 16 || dropped != 16 {
			t.Errorf("%d dropped; %+v", dropped, r)
		}
	})
}

// forgeries tries to end a message, in each framing, and to start another.
func forgeries() []Entry {
	const forged = "a\n<86>1 - - maille-audit - - - {}\r\n30 <86>x\x00\nMESSAGE=b\x7f\u0085\u2028\xff\"}é"
	long := strings.Repeat("<\x01", maxField)
	return []Entry{
		{Event: Join, Participant: forged, Room: forged},
		{
			Event: APICall, Room: long, Participant: long, Caller: long, Trunk: long, Call: long, Reason: long,
			Key: long, Method: long, Target: long, Recording: long, Ingress: long,
		},
		{Event: APICall, Room: long[:maxField], Participant: long[:400]}, // almost maxText
	}
}

func TestLongLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &collector{t: t}
		n := startNode(t, c, "", config.Audit{Forward: remote})
		n.log.Write(Entry{Event: APICall, User: strings.Repeat("a", 8000)})
		for _, e := range forgeries() {
			n.log.Write(e)
		}
		_ = n.Close()
		n.reports(t, "too large: 1,")
		if r := verifyCopy(t, c.received()); r.Bad != nil || r.Lines != len(forgeries()) || r.Lost != 1 {
			t.Errorf("%+v", r)
		}
	})
}

// A line that a full disk has truncated is forwarded once, as it is finally written.
func TestForwardingAfterFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, d := t.TempDir(), new(disk)
		d.space.Store(300)
		var got []string
		l := start(t, dir, func(path string) (file, error) {
			f, err := openFile(path)
			return &fullFile{f, d}, err
		})
		l.cfg.Forward = func(line forward.Line) { got = append(got, string(line.JSON)+"\n") }
		for range 5 {
			l.Write(Entry{Event: Join, Room: "standup"})
		}
		time.Sleep(10 * time.Second)
		d.space.Store(1 << 20)
		l.Close()
		if r := verifyCopy(t, got); r.Bad != nil || len(got) != 5 || r.Last != verify(t, dir).Last {
			t.Errorf("%q: %+v", got, r)
		}
	})
}

func TestVerifyForwarded(t *testing.T) {
	l, _ := lines(t, logOf(t, 4))
	gap := `{"event":"forwarding_gap","lost":1,"previous":"` + hashOf([]byte(strings.TrimSpace(l[1]))) + `"}` + "\n"
	other := `{"event":"join","previous":""}` + "\n"
	for name, tc := range map[string]struct {
		lines []string
		valid bool
	}{
		"repeated":  {[]string{l[0], l[1], l[2], l[1], l[2], l[3]}, true},
		"truncated": {[]string{l[0], l[1][:9] + "\n", l[1], l[2]}, true},
		"announced": {[]string{l[0], gap, l[2], gap, l[2], l[3]}, true},
		"restarted": {[]string{other, l[0], l[1]}, true},
		"missing":   {[]string{l[0], l[2]}, false},
		"damaged":   {[]string{l[0], l[1][:9] + "\n", l[2]}, false},
		"changed":   {[]string{l[0], strings.Replace(l[1], "{", "{ ", 1), l[2]}, false},
		"wider gap": {[]string{l[0], gap, l[3]}, false},
		"empty gap": {[]string{l[0], strings.Replace(gap, `"lost":1`, `"lost":0`, 1), l[2]}, false},
	} {
		r := verifyCopy(t, tc.lines)
		if (r.Bad == nil) != tc.valid || (r.Restarts == 1) != (name == "restarted") || r.Gaps != int(r.Lost) {
			t.Errorf("%s: %+v", name, r)
		}
		if strict, err := Verify(copyOf(tc.lines)); err != nil || strict[0].Bad == nil {
			t.Errorf("%s: accepted as a node's own file: %v", name, err)
		}
	}
}
