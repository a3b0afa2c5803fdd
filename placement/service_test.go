package placement

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/policy"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// fakeLog is a Log whose leader and errors are controlled by the test. Unimplemented methods panic.
type fakeLog struct {
	Log
	mu         sync.Mutex
	st         *state.State
	leader     string
	self       string
	leaderless time.Duration
	changes    chan struct{}
	applies    int
	applyErr   error
	delay      time.Duration
}

func newFakeLog(self, leader string) *fakeLog {
	st, _ := state.Apply(state.New(), formatCommand(nil))
	return &fakeLog{st: st, self: self, leader: leader, changes: make(chan struct{})}
}

func (l *fakeLog) Incarnation() string         { return "i-" + l.self }
func (l *fakeLog) Servers() []consensus.Server { return nil }
func (l *fakeLog) Timings() consensus.Timings  { return consensus.DefaultTimings }
func (l *fakeLog) State() *state.State         { l.mu.Lock(); defer l.mu.Unlock(); return l.st }
func (l *fakeLog) Leader() string              { l.mu.Lock(); defer l.mu.Unlock(); return l.leader }
func (l *fakeLog) IsLeader() bool              { return l.Leader() == l.self }

func (l *fakeLog) Settle(context.Context) error { return nil }

func (l *fakeLog) Leaderless() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.leaderless
}

func (l *fakeLog) Changes() <-chan struct{} { l.mu.Lock(); defer l.mu.Unlock(); return l.changes }

func (l *fakeLog) elect(name string, leaderless time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leader, l.leaderless = name, leaderless
	close(l.changes)
	l.changes = make(chan struct{})
}

func (l *fakeLog) Apply(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error) {
	time.Sleep(l.delay)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.applies++
	if l.applyErr != nil {
		return nil, l.applyErr
	}
	var res *meshpb.Result
	l.st, res = state.Apply(l.st, cmd)
	return res, nil
}

// fakeForwarder is a Forwarder that records which nodes were called.
type fakeForwarder struct {
	Forwarder
	mu    sync.Mutex
	calls []string
	// relayed is true if the last call requested relaying.
	relayed bool
	join    func(ctx context.Context, node string) (*meshpb.JoinResponse, error)
}

func (p *fakeForwarder) Join(ctx context.Context, node string, req *meshpb.JoinRequest) (*meshpb.JoinResponse, error) {
	p.mu.Lock()
	p.calls = append(p.calls, node)
	p.relayed = req.GetRelay()
	p.mu.Unlock()
	if p.join == nil {
		return nil, ErrNoQuorum
	}
	return p.join(ctx, node)
}

func (p *fakeForwarder) Submit(context.Context, string, *meshpb.SubmitRequest) (*meshpb.SubmitResponse, error) {
	return nil, ErrNoQuorum
}

func (p *fakeForwarder) asked() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Join(p.calls, " ")
}

var threeRegions = view.Snapshot{Nodes: []view.Node{
	{Name: "l1", Region: "lyon", Incarnation: "i-l1"},
	{Name: "m1", Region: "marseille", Incarnation: "i-m1"},
	{Name: "p1", Region: "paris", Incarnation: "i-p1"},
}}

func newService(t *testing.T, self string, log *fakeLog, p *fakeForwarder) *Service {
	t.Helper()
	s, err := New(Config{
		Self:    self,
		Log:     log,
		View:    func() view.Snapshot { return threeRegions },
		Forward: p,
		NewSid:  func() string { return "RM_new" },
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func answer(node string) func(context.Context, string) (*meshpb.JoinResponse, error) {
	return func(context.Context, string) (*meshpb.JoinResponse, error) {
		return &meshpb.JoinResponse{Node: node, Created: true, Room: &meshpb.Room{
			Name: "a", Sid: "RM_far", Epoch: 9,
			Serving: map[string]*meshpb.NodeList{"paris": {Nodes: []string{node}}},
		}}, nil
	}
}

// Joining a room that is already served in the participant's region requires neither the leader nor a commit.
func TestKnownRoomIsJoinedWithoutLeader(t *testing.T) {
	for _, leader := range []string{"p1", "l1", ""} {
		log := newFakeLog("p1", leader)
		log.st, _ = state.Apply(log.st, &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{
			Name: "a", Sid: "RM_a", Region: "lyon", Node: "l1",
		}}})
		p := &fakeForwarder{}
		a, err := newService(t, "p1", log, p).Join(t.Context(), Request{Room: "a", Region: "lyon"})
		if err != nil || a.Node != "l1" || a.Region != "lyon" || a.Sid != "RM_a" || a.Epoch != 1 || a.Created || a.Unrecorded {
			t.Errorf("leader %q: %+v, %v", leader, a, err)
		}
		if log.applies != 0 || p.asked() != "" {
			t.Errorf("leader %q: %d commands, asked %q", leader, log.applies, p.asked())
		}
	}
}

// Concurrent joins to a new room create it with a single command, and only one of them gets Created set.
func TestConcurrentJoinsShareOneDecision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newFakeLog("p1", "p1")
		log.delay = 30 * time.Millisecond
		s := newService(t, "p1", log, &fakeForwarder{})
		created := make(chan bool, 20)
		for range 20 {
			go func() {
				a, err := s.Join(t.Context(), Request{Room: "a", Region: "paris"})
				if err != nil || a.Node != "p1" || a.Sid != "RM_new" || a.Epoch != 1 {
					t.Errorf("%+v, %v", a, err)
				}
				created <- a.Created
			}()
		}
		n := 0
		for range 20 {
			if <-created {
				n++
			}
		}
		if n != 1 || log.applies != 1 {
			t.Errorf("%d joins reported creating the room, %d commands; want 1 and 1", n, log.applies)
		}
		// A participant in a different region is assigned to a different node.
		if a, err := s.Join(t.Context(), Request{Room: "a", Region: "lyon"}); err != nil || a.Node != "l1" || a.Created || a.Epoch != 1 {
			t.Errorf("%+v, %v", a, err)
		}
	})
}

func TestJoinIsForwardedToLeader(t *testing.T) {
	p := &fakeForwarder{join: answer("p1")}
	a, err := newService(t, "p1", newFakeLog("p1", "l1"), p).Join(t.Context(), Request{Room: "a", Region: "paris"})
	if err != nil || a.Node != "p1" || a.Region != "paris" || a.Sid != "RM_far" || a.Epoch != 9 || !a.Created {
		t.Errorf("%+v, %v", a, err)
	}
	if p.asked() != "l1" {
		t.Errorf("asked %q", p.asked())
	}
}

func TestFinalErrorsAreNotRetried(t *testing.T) {
	p := &fakeForwarder{join: func(context.Context, string) (*meshpb.JoinResponse, error) {
		return nil, &Error{Kind: meshpb.Error_REGION_NOT_ALLOWED}
	}}
	_, err := newService(t, "p1", newFakeLog("p1", "l1"), p).Join(t.Context(), Request{Room: "a"})
	if !errors.Is(err, ErrRegionNotAllowed) || p.asked() != "l1" {
		t.Errorf("%v, asked %q", err, p.asked())
	}
	if _, err := newService(t, "p1", newFakeLog("p1", "l1"), p).Join(t.Context(), Request{}); !errors.Is(err, ErrInvalid) {
		t.Errorf("a room without a name: %v", err)
	}
}

func TestJoinFollowsLeaderHint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &fakeForwarder{}
		p.join = func(ctx context.Context, node string) (*meshpb.JoinResponse, error) {
			if node == "l1" {
				return nil, &Error{Kind: meshpb.Error_NOT_LEADER, Leader: "m1"}
			}
			return answer("p1")(ctx, node)
		}
		if _, err := newService(t, "p1", newFakeLog("p1", "l1"), p).Join(t.Context(), Request{Room: "a"}); err != nil {
			t.Error(err)
		}
		if p.asked() != "l1 m1" {
			t.Errorf("asked %q", p.asked())
		}
	})
}

func TestCallToDeadLeaderEndsWithElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newFakeLog("p1", "l1")
		p := &fakeForwarder{}
		p.join = func(ctx context.Context, node string) (*meshpb.JoinResponse, error) {
			if node == "l1" {
				<-ctx.Done()
				return nil, FromStatus(ctx.Err())
			}
			return answer("p1")(ctx, node)
		}
		s := newService(t, "p1", log, p)
		start := time.Now()
		go func() {
			time.Sleep(time.Second)
			log.elect("", 1)
			time.Sleep(200 * time.Millisecond)
			log.elect("m1", 0)
		}()
		a, err := s.Join(t.Context(), Request{Room: "a"})
		if err != nil || a.Node != "p1" || p.asked() != "l1 m1" {
			t.Errorf("%+v, %v, asked %q", a, err, p.asked())
		}
		if d := time.Since(start); d > 1400*time.Millisecond {
			t.Errorf("took %v, the new leader was there after 1.2 s", d)
		}
	})
}

// Without a quorum, a join to a new room is rejected after 2 s if the node already knows that the quorum is lost, and
// after at most 5 s otherwise. A join to an existing room succeeds immediately and is committed later.
func TestJoinWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newFakeLog("p1", "")
		log.leaderless = time.Minute
		s := newService(t, "p1", log, &fakeForwarder{})
		refused := func(limit time.Duration) {
			t.Helper()
			start := time.Now()
			_, err := s.Join(t.Context(), Request{Room: "new"})
			if d := time.Since(start); !errors.Is(err, ErrNoQuorum) || d > limit {
				t.Errorf("%v after %v", err, d)
			}
		}
		refused(2*time.Second + 2*retryDelay)
		log.leaderless = 1
		refused(requestTimeout)
		log.leader, log.leaderless = "l1", 0
		s.cfg.Forward.(*fakeForwarder).join = func(ctx context.Context, _ string) (*meshpb.JoinResponse, error) {
			return nil, &Error{Kind: meshpb.Error_NO_QUORUM}
		}
		refused(requestTimeout)

		log.st, _ = state.Apply(log.st, &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{
			Name: "a", Sid: "RM_a", Region: "lyon", Node: "l1",
		}}})
		log.elect("", time.Minute)
		start := time.Now()
		a, err := s.Join(t.Context(), Request{Room: "a", Region: "marseille"})
		if err != nil || a.Node != "m1" || a.Epoch != 1 || !a.Unrecorded {
			t.Errorf("%+v, %v", a, err)
		}
		if d := time.Since(start); d > 0 {
			t.Errorf("a known room took %v", d)
		}
		s.flushPending(t.Context()) // still no leader
		log.elect("p1", 0)
		s.flushPending(t.Context())
		if _, ok := state.Serving(log.State().Room("a"), "m1"); !ok {
			t.Error("the join was not recorded")
		}
	})
}

// The placement decision is retried if the state changed before the command was applied.
func TestJoinIsRetriedAfterStateChange(t *testing.T) {
	log := newFakeLog("p1", "p1")
	log.st, _ = state.Apply(log.st, &meshpb.Command{Body: &meshpb.Command_SetNode{SetNode: &meshpb.SetNode{
		Node: "p1", Incarnation: "i-p1", Region: "paris", State: meshpb.NodeState_NODE_STATE_DRAINING,
	}}})
	a, err := newService(t, "p1", log, &fakeForwarder{}).Join(t.Context(), Request{Room: "a", Region: "paris"})
	if err != nil || a.Node == "p1" {
		t.Errorf("%+v, %v: the operator drained p1", a, err)
	}
	log.applyErr = consensus.ErrUncertain
	s := newService(t, "p1", log, &fakeForwarder{})
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := s.Join(ctx, Request{Room: "b"}); !errors.Is(err, ErrNoQuorum) {
		t.Errorf("%v, want no quorum", err)
	}
}

// Errors keep their kind and leader name across gRPC.
func TestErrorKindsSurviveGRPC(t *testing.T) {
	for _, e := range []*Error{ErrNotFound, ErrStaleEpoch, ErrNotLeader, ErrNoQuorum, ErrInvalid, ErrRegionNotAllowed, ErrNoNode, ErrFull} {
		got := FromStatus(Status(fmt.Errorf("wrapped: %w", &Error{Kind: e.Kind, Message: "m", Leader: "l"})))
		var back *Error
		if !errors.Is(got, e) || !errors.As(got, &back) || back.Leader != "l" || back.Message != "m" {
			t.Errorf("%v came back as %v", e, got)
		}
	}
	for in, want := range map[error]*Error{
		policy.ErrNoNode:           ErrNoNode,
		policy.ErrRegionNotAllowed: ErrRegionNotAllowed,
		consensus.ErrNotLeader:     ErrNotLeader,
		consensus.ErrUncertain:     ErrNoQuorum,
		consensus.ErrStopped:       ErrNoQuorum,
		context.DeadlineExceeded:   ErrNoQuorum,
	} {
		if got := FromStatus(Status(in)); !errors.Is(got, want) {
			t.Errorf("%v became %v", in, got)
		}
	}
	if FromStatus(nil) != nil || Status(nil) != nil {
		t.Error("a nil error was converted to a non-nil error")
	}
	if err := FromStatus(status.Error(codes.Unavailable, "connection refused")); !errors.Is(err, ErrNoQuorum) {
		t.Errorf("a node that does not answer: %v", err)
	}
}

func TestFollowerNamesLeaderAndRejectsForeignReports(t *testing.T) {
	log := newFakeLog("p1", "l1")
	s := newService(t, "p1", log, &fakeForwarder{})
	s.cfg.Peer = func(context.Context) string { return "m1" }
	srv := s.Server()
	_, err := srv.Join(t.Context(), &meshpb.JoinRequest{Room: "a"})
	var e *Error
	if err = FromStatus(err); !errors.As(err, &e) || e.Kind != meshpb.Error_NOT_LEADER || e.Leader != "l1" {
		t.Errorf("join: %v", err)
	}
	if _, err := srv.Submit(t.Context(), &meshpb.SubmitRequest{}); !errors.Is(FromStatus(err), ErrNotLeader) {
		t.Errorf("submit: %v", err)
	}
	log.elect("p1", 0)
	if _, err := srv.Report(t.Context(), &meshpb.ReportRequest{Node: "l1"}); !errors.Is(FromStatus(err), ErrInvalid) {
		t.Errorf("report for another: %v", err)
	}
	if _, err := srv.Report(t.Context(), &meshpb.ReportRequest{Node: "m1"}); err != nil {
		t.Errorf("report: %v", err)
	}
	if _, err := srv.Submit(t.Context(), &meshpb.SubmitRequest{}); !errors.Is(FromStatus(err), ErrInvalid) {
		t.Errorf("an empty command: %v", err)
	}
	res, err := srv.Join(t.Context(), &meshpb.JoinRequest{Room: "a", Region: "lyon", Sid: "RM_mine"})
	if err != nil || res.GetNode() != "l1" || res.GetRoom().GetSid() != "RM_mine" || !res.GetCreated() {
		t.Errorf("%v, %v", res, err)
	}
}

func TestRecentPlacementsAreCounted(t *testing.T) {
	s := newService(t, "p1", newFakeLog("p1", "p1"), &fakeForwarder{})
	now := t0
	s.now = func() time.Time { return now }
	for range 3 {
		s.countPlacement("l1")
	}
	now = now.Add(maxLoadAge)
	s.countPlacement("l1")
	if got := s.recentCounts()["l1"]; got != 4 {
		t.Errorf("%d recent, want 4", got)
	}
	now = now.Add(maxLoadAge)
	if got := s.recentCounts()["l1"]; got != 1 {
		t.Errorf("%d recent, want 1", got)
	}
	now = now.Add(time.Hour)
	if got := s.recentCounts()["l1"]; got != 0 {
		t.Errorf("%d recent, want 0", got)
	}
}

// A call to the leader is canceled when the caller learns of an election, and is then retried.
func TestRetriedJoinFindsItsFirstDecision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newFakeLog("p1", "p1")
		log.delay = 30 * time.Millisecond
		s, req := newService(t, "p1", log, &fakeForwarder{}), Request{Room: "a", Region: "paris", Entry: "p1"}
		ctx, cancel := context.WithTimeout(t.Context(), log.delay/2)
		defer cancel()
		if _, err := s.joinAsLeader(ctx, req); err == nil {
			t.Error("the canceled join waited for its commit")
		}
		if a, err := s.joinAsLeader(t.Context(), req); err != nil || !a.Created || log.applies != 1 {
			t.Errorf("%+v, %v, after %d commands", a, err, log.applies)
		}
	})
}
