package admin

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"maille/node/store"
	adminpb "maille/proto/admin"
)

func TestRestartRisk(t *testing.T) {
	node := func(name, state, raft string) *adminpb.NodeStatus {
		return &adminpb.NodeStatus{Name: name, State: state, Raft: raft}
	}
	three := func(last *adminpb.NodeStatus) []*adminpb.NodeStatus {
		return []*adminpb.NodeStatus{node("lyon", "serving", "leader"), node("paris", "serving", "voter"), last}
	}
	for _, tt := range []struct {
		name  string
		nodes []*adminpb.NodeStatus
		want  string
	}{
		{"all there", three(node("brest", "serving", "voter")), ""},
		{"one drains", three(node("brest", "draining", "voter")), "brest is draining"},
		{"one is missing", three(&adminpb.NodeStatus{Name: "brest", Raft: "voter", Stale: true}), "brest is missing"},
		{"one has just come back", three(node("brest", "serving", "none")), "brest is not yet a member"},
		{"one does not answer", three(&adminpb.NodeStatus{Name: "brest", State: "serving", Raft: "voter", Silent: true}), "brest does not answer"},
		{"one cannot write", three(&adminpb.NodeStatus{Name: "brest", State: "serving", Raft: "voter", DiskError: "full"}), "the disk of brest is failing"},
		{"a fourth left", append(three(node("brest", "serving", "voter")), node("nantes", "left", "none")), ""},
		{"two voters", three(node("brest", "serving", "nonvoter")), "with 2 voters, none may be down; three voters tolerate one failure"},
	} {
		if got := restartRisk(&adminpb.StatusResponse{Quorum: true, Nodes: tt.nodes}, ""); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
	drained := &adminpb.StatusResponse{Quorum: true, Nodes: three(node("brest", "draining", "voter"))}
	if own, other := restartRisk(drained, "brest"), restartRisk(drained, "paris"); own != "" || other != "brest is draining" {
		t.Errorf("a drained node: %q, another one: %q", own, other)
	}
	if got := restartRisk(&adminpb.StatusResponse{}, ""); got != "the cluster has no leader" {
		t.Errorf("without a leader: %q", got)
	}
}

// Problems that affect participants come first. A missing node is reported once, not once for each of its links.
func TestProblems(t *testing.T) {
	const day = 24 * 3600_000
	s := &adminpb.StatusResponse{
		Self: "paris", AtMs: 1000,
		Nodes: []*adminpb.NodeStatus{
			{Name: "brest", State: "serving", Raft: "voter", Silent: true},
			{Name: "eve", State: "serving", Raft: "none", DiskFree: 1_200_000_000},
			{Name: "lille", State: "left", Raft: "none", Version: "v0"},
			{Name: "lyon", State: "draining", Raft: "leader", Participants: 12, Version: "v2", CertExpiresMs: 1000 + 5*day},
			{Name: "metz", State: "draining", Raft: "voter", CertExpiresMs: 1, CertError: "node.crt has no certificate"},
			{Name: "nantes", State: "unknown", Raft: "voter", Stale: true},
			{Name: "paris", State: "serving", Raft: "voter", Version: "v1", DiskError: "no space left on device"},
		},
		Links: []*adminpb.LinkStatus{
			{Node: "paris", Peer: "brest"},
			{Node: "paris", Peer: "lyon", Up: true, DemandBps: 24e6, EstimateBps: 10e6, Loss: 0.2},
			{Node: "paris", Peer: "metz"},
			{Node: "paris", Peer: "eve", Up: true},
		},
		OtherLinks: []*adminpb.LinkStatus{{Node: "lyon", Peer: "paris", Up: true, Loss: 0.2}, {Node: "metz", Peer: "paris"}, {Node: "eve", Peer: "paris", Up: true, Loss: 0.07}},
	}
	var got []string
	for _, p := range problems(s, quorumProblems(s, "")) {
		mark := "- "
		if p.Urgent {
			mark = "! "
		}
		got = append(got, mark+p.Node+" "+p.Text)
	}
	want := []string{
		"!  the cluster has no leader: meetings continue, but new rooms are not recorded",
		"! brest does not answer",
		"! metz its certificate has expired",
		"! metz its new certificate cannot be used: node.crt has no certificate",
		"! nantes is missing",
		"! paris its data cannot be written: no space left on device",
		"!  the path from paris to lyon carries 10 of 24 Mbit/s: participants receive less video",
		"!  no link between metz and paris, not even through a third node",
		"- eve is unverified: it has not presented its certificate to the leader, and is assigned no participants",
		"- eve has only 1.2 GB free in its data directory",
		"- lyon is draining: 12 participants are left",
		"- lyon its certificate expires in 5 days",
		"- metz is drained: no participants are left",
		"-  the path between eve and paris loses 7%; retransmission repairs most of it",
		"-  versions differ: v1 on paris; v2 on lyon",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	for _, tt := range []struct {
		name string
		s    *adminpb.StatusResponse
		want string
	}{
		{"a node that sees no other node is the one that is cut off", &adminpb.StatusResponse{Self: "paris", Quorum: true, Nodes: []*adminpb.NodeStatus{
			{Name: "paris", State: "serving", Raft: "voter"}, {Name: "lyon", Raft: "leader", Stale: true}, {Name: "brest", Raft: "voter", Stale: true},
		}}, "paris sees none of the other nodes"},
		{"a cluster that never started", &adminpb.StatusResponse{Self: "paris", Waiting: "waiting for 3 nodes", WaitingHint: "check seeds", Nodes: []*adminpb.NodeStatus{
			{Name: "paris", State: "serving", Raft: "none"},
		}}, " paris has not joined a cluster yet: waiting for 3 nodes"},
		{"all drained", &adminpb.StatusResponse{Quorum: true, Closed: true}, " no one can join: all running nodes are drained"},
	} {
		if got := problems(tt.s, quorumProblems(tt.s, "")); len(got) != 1 || !got[0].Urgent || got[0].Next == "" ||
			got[0].Node+" "+got[0].Text != tt.want {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
	settings := func(name, keys string) *adminpb.NodeStatus {
		return &adminpb.NodeStatus{Name: name, State: "serving", Raft: "voter", Settings: map[string]string{"keys": keys, "webhook.urls": "same"}}
	}
	differ := &adminpb.StatusResponse{Quorum: true, Nodes: []*adminpb.NodeStatus{settings("lyon", "a"), settings("nice", "b"), settings("paris", "a"), {Name: "old", State: "serving", Raft: "voter"}}}
	if got := problems(differ, nil); len(got) != 1 || !got[0].Urgent ||
		got[0].Text != "the nodes do not have the same keys: lyon, paris versus nice" {
		t.Errorf("other keys on one node: %v", got)
	}
	healthy := &adminpb.StatusResponse{Quorum: true, Nodes: []*adminpb.NodeStatus{{Name: "paris", State: "serving", Raft: "leader"}}}
	if got := problems(healthy, quorumProblems(healthy, "")); len(got) != 0 {
		t.Errorf("a healthy cluster has %v", got)
	}
}

func TestAllDrained(t *testing.T) {
	drained, gone, open := &adminpb.NodeStatus{State: "draining"}, &adminpb.NodeStatus{State: "serving", Stale: true}, &adminpb.NodeStatus{State: "serving"}
	for _, tt := range []struct {
		nodes []*adminpb.NodeStatus
		want  bool
	}{{nil, false}, {[]*adminpb.NodeStatus{open, drained}, false}, {[]*adminpb.NodeStatus{drained, gone}, true}} {
		if got := allDrained(tt.nodes); got != tt.want {
			t.Errorf("%v: %v", tt.nodes, got)
		}
	}
}

func TestQuotaProblems(t *testing.T) {
	usage := func(name string, entries, bytes int) store.Usage {
		return store.Usage{Kind: store.Kind{Name: name, MaxEntries: 100, MaxBytes: 1 << 20}, Entries: entries, Bytes: bytes}
	}
	var got []string
	for _, p := range quotaProblems([]store.Usage{usage("keys", 80, 1024), usage("trunks", 81, 1024), usage("rules", 2, 1<<20)}) {
		got = append(got, p.Text)
	}
	want := []string{
		"trunks use 81% of their quota: 81 of 100 entries, 1.0 KiB of 1.0 MiB",
		"rules use 100% of their quota: 2 of 100 entries, 1.0 MiB of 1.0 MiB",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestFullStoreNamesTheRemedies(t *testing.T) {
	kind := store.Kind{Name: "meetings", MaxEntries: 100, MaxBytes: store.Capacity, Advice: "lower the expiry"}
	got := quotaProblems([]store.Usage{{Kind: kind, Bytes: store.Capacity / 10 * 9}})
	if len(got) != 2 || !strings.Contains(got[0].Next, "lower the expiry, or raise store_quota_scale") || !strings.Contains(got[1].Text, "90% full; meetings") {
		t.Errorf("problems: %v", got)
	}
}
