package registry

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/limits/destination"
	"maille/node/store"
	"maille/node/store/storetest"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type node struct {
	*Registry
	t    testing.TB
	net  *clustertest.Network
	raft *clustertest.Node
	stop func()
}

func startNode(t testing.TB, net *clustertest.Network, name, dir string) *node {
	return startNodeWith(t, net, name, dir, config.Config{})
}

func startNodeWith(t testing.TB, net *clustertest.Network, name, dir string, c config.Config) *node {
	raft := net.Add(name)
	s := storetest.Open(t, raft, dir)
	n := &node{Registry: New(s, c, destination.Policy{}, slog.New(slog.DiscardHandler)), t: t, net: net, raft: raft, stop: sync.OnceFunc(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		net.Stop(name)
	})}
	t.Cleanup(n.stop)
	raft.Start()
	return n
}

// newNode starts a cluster of one node.
func newNode(t testing.TB) *node { return startNode(t, storetest.Network(t), "paris", t.TempDir()) }

func direct(pin string, trunks ...string) *livekit.SIPDispatchRuleInfo {
	return &livekit.SIPDispatchRuleInfo{TrunkIds: trunks, Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{
		DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: "standup", Pin: pin},
	}}}
}

func (n *node) create(pin string, trunks ...string) (string, error) {
	rule, err := n.createRule(n.t.Context(), &livekit.CreateSIPDispatchRuleRequest{DispatchRule: direct(pin, trunks...)})
	return rule.GetSipDispatchRuleId(), err
}

func (n *node) setPIN(id, pin string) error {
	return errOf(n.updateRule(n.t.Context(), &livekit.UpdateSIPDispatchRuleRequest{
		SipDispatchRuleId: id, Action: &livekit.UpdateSIPDispatchRuleRequest_Replace{Replace: direct(pin)},
	}))
}

func (n *node) delete(id string) error {
	return errOf(n.deleteRule(n.t.Context(), &livekit.DeleteSIPDispatchRuleRequest{SipDispatchRuleId: id}))
}

func errOf[T any](_ T, err error) error { return err }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func anyCall(*livekit.SIPDispatchRuleInfo) bool { return true }

func TestChangesFailFastWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ctx := newNode(t), t.Context()
		newIn := func() (*livekit.SIPInboundTrunkInfo, error) {
			return n.createInbound(ctx, &livekit.CreateSIPInboundTrunkRequest{Trunk: &livekit.SIPInboundTrunkInfo{AllowedAddresses: []string{"192.0.2.1"}}})
		}
		newOut := func() (*livekit.SIPOutboundTrunkInfo, error) {
			return n.createOutbound(ctx, &livekit.CreateSIPOutboundTrunkRequest{Trunk: &livekit.SIPOutboundTrunkInfo{Address: "192.0.2.1", Numbers: []string{"+1"}}})
		}
		rule, in, out := must(n.create("42")), must(newIn()), must(newOut())
		for _, key := range []string{"sip/rule/" + rule, "sip/trunk/" + in.SipTrunkId, "sip/out/" + out.SipTrunkId} {
			if n.raft.State().Entry(key) == nil {
				t.Errorf("%s, the key that older releases use, is not committed", key)
			}
		}
		n.net.SetQuorum(false)
		start, commits := time.Now(), n.net.Commits()
		for name, err := range map[string]error{
			"create a rule":            errOf(n.create("43")),
			"update a rule":            n.setPIN(rule, "44"),
			"delete a rule":            n.delete(rule),
			"create an inbound trunk":  errOf(newIn()),
			"create an outbound trunk": errOf(newOut()),
			"update an inbound trunk": errOf(n.updateInbound(ctx, &livekit.UpdateSIPInboundTrunkRequest{
				SipTrunkId: in.SipTrunkId, Action: &livekit.UpdateSIPInboundTrunkRequest_Replace{Replace: in},
			})),
			"update an outbound trunk": errOf(n.updateOutbound(ctx, &livekit.UpdateSIPOutboundTrunkRequest{
				SipTrunkId: out.SipTrunkId, Action: &livekit.UpdateSIPOutboundTrunkRequest_Replace{Replace: out},
			})),
			"delete an inbound trunk":  errOf(n.deleteTrunk(ctx, &livekit.DeleteSIPTrunkRequest{SipTrunkId: in.SipTrunkId})),
			"delete an outbound trunk": errOf(n.deleteTrunk(ctx, &livekit.DeleteSIPTrunkRequest{SipTrunkId: out.SipTrunkId})),
		} {
			if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "no leader") {
				t.Errorf("%s: %v", name, err)
			}
		}
		if took := time.Since(start); took > time.Second {
			t.Errorf("the changes took %v to fail", took)
		}
		if len(n.RulesWithPIN("42")) != 1 || len(n.InboundTrunks()) != 1 || errOf(n.OutboundTrunk(ctx, nil, out.SipTrunkId)) != nil {
			t.Error("the existing rule and trunks are not readable")
		}
		n.net.SetQuorum(true)
		if time.Sleep(time.Minute); n.net.Commits() != commits {
			t.Error("a change that failed was committed later")
		}
	})
}

func TestDeletedRuleStaysDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, dir := storetest.Network(t), t.TempDir()
		lyon, paris := startNode(t, net, "lyon", dir), startNode(t, net, "paris", dir)
		id := must(paris.create("42"))
		paris.stop()
		time.Sleep(time.Second)
		if err := lyon.delete(id); err != nil {
			t.Fatal(err)
		}
		time.Sleep(8 * 24 * time.Hour)
		if e := lyon.raft.State().Entry("sip/rule/" + id); e != nil {
			t.Fatalf("the tombstone has not expired: %v", e)
		}
		paris = startNode(t, net, "paris", dir)
		time.Sleep(time.Minute)
		for _, n := range []*node{lyon, paris} {
			if rules := n.RulesWithPIN("42"); len(rules) != 0 || n.LongestPIN(anyCall) != 0 {
				t.Errorf("%s has the rules %v and a PIN of %d digits", n.raft.Name, rules, n.LongestPIN(anyCall))
			}
		}
	})
}

// When concurrent requests use the same PIN, exactly one succeeds. Requests for other PINs are not blocked.
func TestConcurrentPINs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		start := time.Now()
		other := must(n.create("7"))
		roundTrip := time.Since(start)
		start = time.Now()
		var wg sync.WaitGroup
		wg.Go(func() { _ = n.setPIN(other, "42") })
		for i := range 10 {
			wg.Go(func() {
				if _, err := n.create("42"); err != nil && status.Code(err) != codes.AlreadyExists {
					t.Error(err)
				}
			})
			wg.Go(func() { must(n.create(fmt.Sprint(100 + i))) })
		}
		wg.Wait()
		if got, took := len(n.RulesWithPIN("42")), time.Since(start); got != 1 || took > roundTrip {
			t.Errorf("%d rules have the PIN after %v, want 1 after %v", got, took, roundTrip)
		}
	})
}

func TestUpdateDoesNotUndoDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		id := must(n.create("42"))
		go func() { _ = n.delete(id) }()
		time.Sleep(clustertest.Delay)
		if err := n.setPIN(id, "43"); status.Code(err) != codes.NotFound {
			t.Errorf("an update during the deletion: %v", err)
		}
	})
}

func TestLongestPIN(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		expect := func(trunk string, want int) {
			t.Helper()
			synctest.Wait()
			if got := n.LongestPIN(func(r *livekit.SIPDispatchRuleInfo) bool { return overlap(r.TrunkIds, []string{trunk}) }); got != want {
				t.Errorf("the longest PIN on trunk %s has %d digits, want %d", trunk, got, want)
			}
		}
		must(n.create(""))
		expect("lab", 0)
		first, second := must(n.create("1111")), must(n.create("2222"))
		must(n.create("1234567890", "lab"))
		expect("lab", 10)
		expect("away", 4)
		must(0, n.delete(first))
		expect("away", 4)
		must(0, n.setPIN(second, "22"))
		expect("away", 2)
	})
}

func TestQuota(t *testing.T) {
	defer func(kind store.Kind) { ruleKind = kind }(ruleKind)
	ruleKind.MaxEntries = 1
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		id := must(n.create("1"))
		if _, err := n.create("2"); status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), "quota for SIP dispatch rules") {
			t.Errorf("one rule too many: %v", err)
		}
		must(0, n.setPIN(id, "3"))
		must(0, n.delete(id))
		must(n.create("2"))
	})
}

// withRules starts a node that already has rules with the 10-digit PINs from 0 to count-1.
func withRules(t testing.TB, count int) *node {
	net, write := storetest.Network(t), new(meshpb.WriteEntries)
	for i := range count {
		rule := direct(fmt.Sprintf("%010d", i))
		rule.Rule.GetDispatchRuleDirect().RoomName = fmt.Sprint("meeting-", i)
		rule.SipDispatchRuleId = fmt.Sprintf("SDR_%012d", i)
		write.Entries = append(write.Entries, &meshpb.Entry{
			Key: ruleKind.Prefix + rule.SipDispatchRuleId, Value: must(proto.Marshal(rule)), Version: 1, ExpiresMs: time.Now().Add(store.Forever).UnixMilli(),
		})
	}
	net.Apply(&meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: write}})
	net.Add("paris").Start() // run the node once so that it receives the rules
	net.Stop("paris")
	return startNode(t, net, "paris", t.TempDir())
}

// meeting creates a rule, looks it up as a call does, and deletes it.
func (n *node) meeting() {
	id := must(n.create("9999999999"))
	if len(n.RulesWithPIN("9999999999")) != 1 || n.LongestPIN(anyCall) != 10 {
		n.t.Error("the new rule is not found")
	}
	must(0, n.delete(id))
}

func TestCostDoesNotGrowWithRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rules = 2000
		if allocs := testing.AllocsPerRun(5, withRules(t, rules).meeting); allocs > rules {
			t.Errorf("a meeting takes %.0f allocations among %d rules", allocs, rules)
		}
	})
}

// BenchmarkMeeting includes two simulated commits of 20 ms each.
func BenchmarkMeeting(b *testing.B) {
	n := withRules(b, maxRules-1)
	b.ReportAllocs()
	for b.Loop() {
		n.meeting()
	}
}

func TestListRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := withRules(t, 4)
		if got := n.LongestPIN(anyCall); got != 10 {
			t.Errorf("the longest PIN after a restart has %d digits", got)
		}
		id := func(i int) string { return fmt.Sprintf("SDR_%012d", i) }
		for want, q := range map[string]*livekit.ListSIPDispatchRuleRequest{
			"0123": {},
			"12":   {Page: &livekit.Pagination{AfterId: id(0), Limit: 2}},
			"13":   {DispatchRuleIds: []string{id(3), id(1), id(3), id(9)}, TrunkIds: []string{"lab"}},
		} {
			got := ""
			for _, rule := range must(n.listRules(t.Context(), q)).Items {
				got += PINOf(rule)[9:]
			}
			if got != want {
				t.Errorf("%v lists the rules %s, want %s", q, got, want)
			}
		}
	})
}
