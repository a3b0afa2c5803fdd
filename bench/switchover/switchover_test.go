package switchover

import (
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	cutoverpb "maille/proto/cutover"
)

var (
	mailleBinary  = flag.String("maille", "", "absolute path of the maille binary")
	liveKitBinary = flag.String("livekit", "", "absolute path of livekit-server")
	seed          = flag.Uint64("seed", 1, "seed of the rooms and of the choice of nodes")
)

// phase is a period with one share.
type phase struct {
	name    string
	share   int
	rooms   int
	lasting int // how many of its first rooms last until the last phase
}

var phases = []phase{
	{name: "LiveKit has the URL", rooms: 10, lasting: 3},
	{name: "the nodes take the URL", rooms: 25, lasting: 1},
	{name: "half", share: 50, rooms: 70, lasting: 4},
	{name: "rollback", rooms: 40, lasting: 1},
	{name: "all", share: 100, rooms: 55},
}

const (
	// killPhase is the phase in whose middle the leader is killed.
	killPhase = 2
	// concurrentMeetings limits the meetings besides the lasting ones, so that a slow machine takes longer instead of
	// being overloaded.
	concurrentMeetings = 8
	// The nodes keep the name of a room on its side for about 90 s after it has closed.
	turnOffTimeout, turnOffInterval = 150 * time.Second, 2 * time.Second
)

// scenario is LiveKit's server, three nodes, and the meetings that they share.
type scenario struct {
	t     *testing.T
	nodes []*node
	url   balancer
	// phase is the newest phase that has taken effect, and nextPhase the newest that may have.
	phase, nextPhase atomic.Int32
	slots            chan struct{} // holds one element for each running meeting that is not lasting
	fail             context.CancelCauseFunc
	// doomed is the node to kill as soon as it starts an SDP exchange with a participant who has joined.
	doomed atomic.Pointer[node]

	comparisons, resumedOnLiveKit, rejoinedOnNodes atomic.Int32

	// The following fields belong to the test's goroutine.
	random   *rand.Rand
	started  time.Time
	meetings []*meeting
	latest   map[string]*meeting // by room name
}

func TestSwitchover(t *testing.T) {
	if *mailleBinary == "" || *liveKitBinary == "" {
		t.Skip("needs -maille and -livekit; run make cutover-test")
	}
	ctx, fail := context.WithCancelCause(t.Context())
	s := &scenario{
		t: t, nodes: newNodes(t), slots: make(chan struct{}, concurrentMeetings), fail: fail,
		random: rand.New(rand.NewPCG(*seed, 0)), started: time.Now(), latest: make(map[string]*meeting),
	}
	startLiveKit(t)
	for _, n := range s.nodes {
		n.start(t)
	}
	for _, n := range s.nodes {
		n.awaitCluster(t)
	}
	var observer sync.WaitGroup
	t.Cleanup(observer.Wait)

	var killed *node
	for i, p := range phases {
		switch i {
		case 1:
			s.url.routeTo(s.nodes)
			random := s.newRandom()
			observer.Go(func() { fail(s.observe(ctx, random)) })
		case len(phases) - 1:
			if s.url.killedAt.Load() == nil {
				t.Fatal("the leader carried no SDP exchange, and was not killed; choose another seed")
			}
			killed.start(t)
			killed.awaitCluster(t)
			s.url.routeTo(s.nodes)
		}
		s.enter(i)
		for j := range p.rooms {
			if i == killPhase && j == p.rooms/2 {
				killed = s.leader()
				s.doomed.Store(killed)
			}
			s.start(ctx, s.randomMeeting(j < p.lasting))
		}
		if i == 0 {
			for _, m := range s.meetings {
				s.await(ctx, m.opened) // a join that is on its way to LiveKit bypasses the nodes
			}
		}
	}
	for _, m := range s.meetings {
		s.await(ctx, m.ended)
	}
	s.log("all %d meetings have ended", len(s.meetings))
	s.checkShares()
	s.awaitTurnOff(ctx)
	t.Logf("maille cutover status:\n%s", run(t, "cutover", "status", "--admin", s.nodes[0].adminAddr()))
	s.reuseReleasedNames(ctx, onLiveKit, 100)
	s.reuseReleasedNames(ctx, onNodes, 0)

	t.Logf("both sides were compared %d times; the kill caused %d retries of %d requests, %d resumes on LiveKit and %d rejoins on the nodes",
		s.comparisons.Load(), s.url.retries.Load(), s.url.requests.Load(), s.resumedOnLiveKit.Load(), s.rejoinedOnNodes.Load())
	if s.resumedOnLiveKit.Load() == 0 {
		t.Error("the killed node carried no session on LiveKit; choose another seed")
	}
}

func (s *scenario) newRandom() *rand.Rand { return rand.New(rand.NewPCG(s.random.Uint64(), 0)) }

func (s *scenario) log(format string, args ...any) {
	s.t.Helper()
	s.t.Logf("%3.0f s: %s", time.Since(s.started).Seconds(), fmt.Sprintf(format, args...))
}

// await stops the test if a meeting or the observer fails first.
func (s *scenario) await(ctx context.Context, done <-chan struct{}) {
	s.t.Helper()
	select {
	case <-done:
	case <-ctx.Done():
	}
	must(s.t, context.Cause(ctx))
}

// enter changes the share while meetings are starting. The nodes take the URL with their default share.
func (s *scenario) enter(i int) {
	s.nextPhase.Store(int32(i))
	if i > 1 {
		s.setShare(phases[i].share)
	}
	// The lasting meetings only end once the phase is stored.
	if i > 0 && s.summary().CanTurnOff {
		s.t.Fatal("the status says that LiveKit can be turned off while it has rooms")
	}
	s.phase.Store(int32(i))
	s.log("%s, at a share of %d", phases[i].name, phases[i].share)
}

func (s *scenario) setShare(share int) {
	run(s.t, "cutover", "set", "--share", strconv.Itoa(share), "--admin", s.url.pick(s.random).adminAddr())
}

func (s *scenario) summary() *cutoverpb.Summary {
	status := new(cutoverpb.Status)
	must(s.t, protojson.Unmarshal(run(s.t, "cutover", "status", "--json", "--admin", s.url.pick(s.random).adminAddr()), status))
	return status.Summary
}

func (s *scenario) leader() *node {
	name := s.nodes[0].awaitCluster(s.t)
	return s.nodes[slices.IndexFunc(s.nodes, func(n *node) bool { return n.name == name })]
}

func (s *scenario) kill(n *node) {
	s.url.killedAt.Store(new(time.Now()))
	if err := n.cmd.Process.Kill(); err != nil {
		s.fail(err)
	}
	s.url.routeTo(slices.DeleteFunc(slices.Clone(s.nodes), func(other *node) bool { return other == n }))
}

// newMeeting adds a meeting to the scenario.
func (s *scenario) newMeeting(room string, lasting bool) *meeting {
	m := &meeting{
		scenario: s, number: len(s.meetings), room: room, previous: s.latest[room], random: s.newRandom(), lasting: lasting,
		opened: make(chan struct{}), ended: make(chan struct{}),
	}
	s.meetings, s.latest[room] = append(s.meetings, m), m
	return m
}

// randomMeeting adds a meeting with a new name or an earlier one.
func (s *scenario) randomMeeting(lasting bool) *meeting {
	room := fmt.Sprintf("room-%08x", s.random.Uint32())
	if n := len(s.meetings); n > 0 && !lasting && s.random.IntN(4) == 0 {
		// Half of the reused names are recent, so that their rooms may still be open.
		window := []int{2 * concurrentMeetings, n}[s.random.IntN(2)]
		if earlier := s.meetings[n-1-s.random.IntN(min(window, n))]; !earlier.lasting {
			room = earlier.room
		}
	}
	return s.newMeeting(room, lasting)
}

// start waits for a free slot, and runs a meeting in the background.
func (s *scenario) start(ctx context.Context, m *meeting) {
	if !m.lasting {
		select {
		case s.slots <- struct{}{}:
		case <-ctx.Done():
		}
	}
	must(s.t, context.Cause(ctx))
	s.t.Cleanup(func() { <-m.ended })
	go func() {
		defer close(m.ended)
		if err := m.run(ctx); err != nil {
			s.fail(fmt.Errorf("meeting %d in %s: %w", m.number, m.room, err))
		} else if !m.lasting {
			<-s.slots
		}
	}()
}

// checkShares checks the sides of the rooms that had a new name, and opened within one phase.
func (s *scenario) checkShares() {
	reused, changedSide := 0, 0
	for _, m := range s.meetings {
		if m.previous != nil {
			reused++
			if m.previous.side != m.side {
				changedSide++
			}
		}
	}
	s.t.Logf("%d meetings reused a name, and %d of them were on the other side than before", reused, changedSide)
	for i, p := range phases {
		count := make(map[side]float64)
		for _, m := range s.meetings {
			if m.previous == nil && m.firstPhase == i && m.lastPhase == i {
				count[m.side]++
			}
		}
		s.t.Logf("%s: %.0f new rooms on LiveKit, and %.0f on the nodes", p.name, count[onLiveKit], count[onNodes])
		// A share of 0 or 100 allows no deviation, and any other 3 standard deviations of the binomial distribution.
		n, share := count[onLiveKit]+count[onNodes], float64(p.share)/100
		if n == 0 || math.Abs(count[onNodes]-n*share) > 3*math.Sqrt(n*share*(1-share)) {
			s.t.Errorf("the new rooms do not follow a share of %d", p.share)
		}
	}
}

// awaitTurnOff waits until the status says that LiveKit can be turned off, and checks that against LiveKit.
func (s *scenario) awaitTurnOff(ctx context.Context) {
	for deadline := time.Now().Add(turnOffTimeout); ; time.Sleep(turnOffInterval) {
		summary := s.summary()
		if must(s.t, context.Cause(ctx)); summary.CanTurnOff {
			break
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("LiveKit cannot be turned off after %v: %v", turnOffTimeout, summary.WaitingFor)
		}
	}
	rooms, err := listRooms(ctx, liveKitAddr)
	if must(s.t, err); len(rooms) > 0 {
		s.t.Fatalf("the status says that LiveKit can be turned off, but it has %v", rooms)
	}
	s.log("LiveKit can be turned off")
}

// reuseReleasedNames opens rooms with names that were last on one side, at a share that selects the other. LiveKit can
// only be turned off once its last name is released, and the rooms of the kill phase closed well before that one.
func (s *scenario) reuseReleasedNames(ctx context.Context, from side, share int) {
	s.setShare(share)
	var reusing []*meeting
	for _, m := range s.meetings {
		if m.side == from && m.lastPhase == killPhase && !m.lasting && s.latest[m.room] == m && len(reusing) < concurrentMeetings {
			reusing = append(reusing, s.newMeeting(m.room, false))
			s.start(ctx, s.latest[m.room])
		}
	}
	if len(reusing) == 0 {
		s.t.Fatalf("no name on %s can be reused; choose another seed", from)
	}
	for _, m := range reusing {
		if s.await(ctx, m.ended); m.side == from {
			s.t.Fatalf("%s is on %s again at a share of %d, although its name should have been released", m.room, from, share)
		}
	}
	s.log("%d released names of rooms on %s have changed sides at a share of %d", len(reusing), from, share)
}
