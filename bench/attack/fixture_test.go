package attack

import (
	"context"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/bench/fasttest"
	"maille/bench/integration"
	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/node/auth"
	"maille/node/config"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		return // every test here runs complete nodes
	}
	fasttest.UseWorkers()
	fasttest.UseMemory()
	fasttest.UseOneThread()
	goleak.VerifyTestMain(m)
}

// maxGap is the longest allowed gap in a victim's stream.
const maxGap = 200 * time.Millisecond

// maxHeap is the maximum heap growth during an attack, in bytes. It includes the attackers' clients and the data that
// the test records. With this much growth per attacker, a node with 2 GB of memory survives dozens of attackers.
const maxHeap = 96 << 20

// The victims' streams: audio every 20 ms, video at 30 frames per second.
const (
	victims    = "cabinet" // the victims' room
	node       = "paris"
	perSecond  = 50 + 30
	videoBytes = 1000
)

// fixture is a simulated network with a node that hosts a two-participant meeting. No attack may disturb that meeting.
type fixture struct {
	t       testing.TB
	c       *integration.Cluster
	ctx     context.Context
	ann     *integration.Client
	bob     *integration.Client
	flows   []*flow
	media   netip.AddrPort     // the node's media port
	counted map[string]float64 // refusal counts by reason at the last wantRefused call

	mu    sync.Mutex // guards taps
	taps  []func(from, to netip.AddrPort, b []byte)
	hosts int
}

// flow is a stream from one victim to the other.
type flow struct {
	name        string
	sent        *client.Published
	got         *client.Received
	startedAt   time.Time
	sentBefore  uint64
	gotBefore   uint64
	gapsBefore  uint64
	wrongBefore uint64
}

// runAttack runs an attack during the victims' meeting and checks that the meeting was unaffected. The test also fails
// if a goroutine leaks.
func runAttack(t *testing.T, attack func(s *fixture)) {
	t.Helper()
	runAttackOn(t, []string{node}, attack)
}

// runAttackOn is like runAttack but uses several nodes. Attackers connect to the first node, ann to the second and bob
// to the third, or to the last one if there are fewer.
func runAttackOn(t *testing.T, nodes []string, attack func(s *fixture)) {
	t.Helper()
	runAttackWith(t, nodes, func(*config.Config) {}, attack)
}

// runAttackWith is like runAttackOn, with other settings.
func runAttackWith(t *testing.T, nodes []string, change func(*config.Config), attack func(s *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &fixture{t: t, ctx: t.Context(), counted: make(map[string]float64)}
		s.c = integration.StartWith(t, 1, regionDelay, change, nodes...)
		s.media = netip.AddrPortFrom(addr(s.c.Nodes[node].Host.IP()), 7882)
		s.c.Net.Drop(func(from, to netip.AddrPort, b []byte) bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			for _, tap := range s.taps {
				tap(from, to, b)
			}
			return false
		})
		last := len(nodes) - 1
		s.ann = s.c.Join(nodes[min(1, last)], victims, "ann")
		s.bob = s.c.Join(nodes[min(2, last)], victims, "bob")
		s.meet(s.ann, s.bob)
		s.meet(s.bob, s.ann)
		time.Sleep(4 * time.Second) // a new subscription starts with the first word, and then catches up
		before := heap()
		for _, f := range s.flows {
			f.mark()
		}
		attack(s)
		s.c.Part(s.ann, s.bob)
		time.Sleep(2 * time.Second)
		for _, f := range s.flows {
			f.verify(t)
		}
		if more := heap() - before; more > maxHeap {
			t.Errorf("%d MB of heap more than before, want at most %d", more>>20, maxHeap>>20)
		}
	})
}

// regionDelay is the one-way delay between regions.
const regionDelay = 10 * time.Millisecond

// heap returns the number of heap bytes in use after garbage collection.
func heap() int64 {
	runtime.GC()
	runtime.GC() // a sync.Pool is only empty after the second collection
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse)
}

func (s *fixture) meet(from, to *integration.Client) {
	s.t.Helper()
	a := from.PublishAudio(20)
	v := from.PublishVideo(1, 30, videoBytes)
	for name, p := range map[string]*client.Published{"audio": a, "video": v} {
		to.WaitPackets(p.Info.Sid, 20)
		s.flows = append(s.flows, &flow{
			name: name + " of " + from.Join().Participant.Identity, sent: p, got: to.Track(p.Info.Sid),
		})
	}
}

func (f *flow) mark() {
	f.startedAt = time.Now()
	f.sentBefore, f.gotBefore = f.sent.Sent[0].Load(), f.got.Packets.Load()
	f.gapsBefore, f.wrongBefore = f.got.Gaps.Load(), f.got.Corrupt.Load()+f.got.Disorder.Load()
	f.got.Longest.Store(0)
}

// verify checks that all packets of the stream arrived in time and unmodified, and that none were injected.
func (f *flow) verify(t testing.TB) {
	t.Helper()
	sent, got := f.sent.Sent[0].Load()-f.sentBefore, f.got.Packets.Load()-f.gotBefore
	if d := int64(sent) - int64(got); d < -2 || d > 2 { // allow for packets in flight
		t.Errorf("%s: %d packets sent in %v, %d came", f.name, sent, time.Since(f.startedAt), got)
	}
	if n := f.got.Gaps.Load() - f.gapsBefore; n > 0 {
		t.Errorf("%s: %d packets missing", f.name, n)
	}
	if n := f.got.Corrupt.Load() + f.got.Disorder.Load() - f.wrongBefore; n > 0 {
		t.Errorf("%s: %d packets not as they were sent", f.name, n)
	}
	if d := time.Duration(f.got.Longest.Load()); d > maxGap {
		t.Errorf("%s: silent for %v", f.name, d)
	}
}

func (s *fixture) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// join joins a client to a room with a default token.
func (s *fixture) join(room, identity string) *integration.Client {
	s.t.Helper()
	return s.c.Join(node, room, identity)
}

// joinAs is like join but uses the given token claims.
func (s *fixture) joinAs(claims *auth.Claims) *integration.Client {
	s.t.Helper()
	return s.c.JoinAs(node, claims)
}

// host creates a new attacker host.
func (s *fixture) host() *sim.Host {
	s.hosts++
	return s.c.Net.Host(fmt.Sprintf("attacker-%d", s.hosts), node, fmt.Sprintf("10.66.%d.%d", s.hosts/250, s.hosts%250+1))
}

// socket returns a UDP socket on a new host.
func (s *fixture) socket() net.PacketConn {
	s.t.Helper()
	c, err := s.host().ListenPacket("udp", ":0")
	s.check(err)
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

// tap passes each datagram on the network to f, which must not retain b.
func (s *fixture) tap(f func(from, to netip.AddrPort, b []byte)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taps = append(s.taps, f)
}

// refused returns the node's refusal counter for the given reason.
func (s *fixture) refused(reason string) float64 {
	s.t.Helper()
	v, ok := s.c.Metrics(node)[fmt.Sprintf("maille_client_refused_total{reason=%q}", reason)]
	if !ok {
		s.t.Fatalf("no counter of refusals for %q", reason)
	}
	return v
}

// wantRefused checks that at least minCount refusals were counted for reason since the previous call with that reason.
func (s *fixture) wantRefused(reason string, minCount float64) {
	s.t.Helper()
	all := s.refused(reason)
	if got := all - s.counted[reason]; got < minCount {
		s.t.Errorf("%v refusals counted under %q, want at least %v", got, reason, minCount)
	}
	s.counted[reason] = all
}

func addr(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip)
	return a.Unmap()
}

func TestNothingDisturbsTheVictims(t *testing.T) {
	runAttack(t, func(*fixture) { time.Sleep(5 * time.Second) })
}
