package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"maille/mesh/identity"
	"maille/mesh/view"
	"maille/node/admin/summary"
	"maille/node/auth"
	"maille/node/store"
	adminpb "maille/proto/admin"
	"maille/relay/link/detour"
)

const (
	// certificateWarning is the remaining certificate lifetime below which the status shows a warning.
	certificateWarning = 30 * 24 * time.Hour
	// lowDiskSize is the free disk space, in bytes, below which the status shows a warning. It is enough for a few
	// hours of recordings.
	lowDiskSize = 2 << 30
	// quotaWarning is the fraction of a store quota above which the status shows a warning, leaving time to clean up.
	quotaWarning = 0.8
)

// addProblem records a problem with a node, or with the cluster if node is empty. next is the suggested fix. It returns
// the problem, so that the caller can set its kind.
type addProblem func(urgent bool, node, next, format string, args ...any) *adminpb.Problem

// problems lists what needs an operator's attention, urgent problems first. quorum explains a missing leader.
func problems(s *adminpb.StatusResponse, quorum []*adminpb.Problem) []*adminpb.Problem {
	var out []*adminpb.Problem
	add := func(urgent bool, node, next, format string, args ...any) *adminpb.Problem {
		p := &adminpb.Problem{Urgent: urgent, Node: node, Next: next, Text: fmt.Sprintf(format, args...)}
		out = append(out, p)
		return p
	}
	if s.Closed {
		add(true, "", "reopen one of them:  maille node undrain NODE", "no one can join: all running nodes are drained")
	}
	out = append(out, quorum...)
	alone := isolated(s)
	if alone {
		add(true, s.Self, "check its network, that the gossip port (7946, TCP and UDP) is open, and that its gossip_keys match those of the other nodes",
			"sees none of the other nodes")
	}
	members := slices.ContainsFunc(s.Nodes, func(n *adminpb.NodeStatus) bool { return n.Raft != "none" })
	lost := len(quorum) > 0 && quorum[0].Kind == summary.QuorumLost // no leader can verify a node
	present := make(map[string]bool)
	versions := make(map[string][]string)
	for _, n := range s.Nodes {
		if n.State == view.Left.String() {
			continue
		}
		if n.Version != "" {
			versions[n.Version] = append(versions[n.Version], n.Name)
		}
		switch {
		case n.Stale && alone: // it is more likely that the reporting node itself is isolated
			continue
		case n.Stale:
			add(true, n.Name, "restart it, or remove it with:  maille node remove "+n.Name, "is missing").Kind = summary.NodeMissing
			continue
		case n.Silent:
			add(true, n.Name, "check its machine and its log", "does not answer").Kind = summary.NodeSilent
			continue
		case members && !lost && n.Raft == "none" && n.State == view.Serving.String():
			add(false, n.Name, "if this persists, check TCP port 7884 between it and the leader",
				"is unverified: it has not presented its certificate to the leader, and is assigned no participants").Kind = summary.NodeUnverified
		case n.State == view.Draining.String():
			add(false, n.Name, "when maintenance is done:  maille node undrain "+n.Name, "%s", drainText(n.Participants)).Kind = summary.NodeDraining
		}
		present[n.Name] = !n.CutOff // it reports that itself, and its links are only a symptom
		nodeProblems(n, s.AtMs, add)
	}
	linkProblems(s, present, add)
	settingProblems(s, add)
	keyProblems(s, add)
	secretProblems(s, add)
	if len(versions) > 1 {
		var each []string
		for _, v := range slices.Sorted(maps.Keys(versions)) {
			each = append(each, fmt.Sprintf("%s on %s", v, nodeList(s, versions[v])))
		}
		add(false, "", "", "versions differ: %s", strings.Join(each, "; "))
	}
	return urgentFirst(out)
}

// nodeList names nodes in the text of a problem. A summary names only the first few.
func nodeList(s *adminpb.StatusResponse, names []string) string {
	if s.Summary {
		return summary.Names(names)
	}
	return strings.Join(names, ", ")
}

func urgentFirst(out []*adminpb.Problem) []*adminpb.Problem {
	slices.SortStableFunc(out, func(a, b *adminpb.Problem) int {
		switch {
		case a.Urgent == b.Urgent:
			return 0
		case a.Urgent:
			return -1
		}
		return 1
	})
	return out
}

// allDrained reports whether every running node is draining, so that no one can join.
func allDrained(nodes []*adminpb.NodeStatus) bool {
	drained := false
	for _, n := range nodes {
		switch {
		case n.Stale || n.Silent || n.State == view.Left.String():
		case n.State == view.Draining.String():
			drained = true
		default:
			return false
		}
	}
	return drained
}

// isolated reports whether the reporting node has at least two peers and has lost contact with all of them.
func isolated(s *adminpb.StatusResponse) bool {
	others, stale := 0, 0
	for _, n := range s.Nodes {
		if n.Name != s.Self && n.State != view.Left.String() {
			others++
			if n.Stale {
				stale++
			}
		}
	}
	return others > 1 && stale == others
}

func drainText(left uint32) string {
	if left == 0 {
		return "is drained: no participants are left"
	}
	return fmt.Sprintf("is draining: %d participants are left", left)
}

// nodeProblems adds problems with a node's certificate and disk.
func nodeProblems(n *adminpb.NodeStatus, now int64, add addProblem) {
	renew := "renew all certificates, on the machine with the CA:  maille keys rotate certificates --ca ca"
	reissue := "renew it, on the machine with the CA:  maille node token " + n.Name
	if identity.MayBeEnrolled(n.Name) {
		renew = "replace the enrolment credential in its certs_dir with a new one; see:  maille cert credential --help"
		reissue = renew
	}
	switch left := time.Duration(n.CertExpiresMs-now) * time.Millisecond; {
	case n.CertExpiresMs == 0 || left > certificateWarning:
	case left <= 0:
		add(true, n.Name, reissue, "its certificate has expired").Kind = summary.CertificateExpired
	default:
		add(false, n.Name, renew, "its certificate expires in %d days", left/(24*time.Hour)).Kind = summary.CertificateExpiring
	}
	if n.CertError != "" {
		add(true, n.Name, "put the correct files in its certs_dir", "its new certificate cannot be used: %s", n.CertError).Kind = summary.CertificateUnusable
	}
	switch {
	case n.DiskError != "":
		add(true, n.Name, "", "its data cannot be written: %s", n.DiskError).Kind = summary.DiskFailing
	case n.DiskFree != 0 && n.DiskFree < lowDiskSize:
		add(false, n.Name, "", "has only %s free in its data directory", humanize.Bytes(n.DiskFree)).Kind = summary.DiskLow
	}
}

// keyProblems adds a problem for each key in node.yaml that a command has overridden.
func keyProblems(s *adminpb.StatusResponse, add addProblem) {
	nodes := make(map[string][]string) // node names, by conflict
	for _, n := range s.Nodes {
		for _, conflict := range n.KeyConflicts {
			nodes[conflict] = append(nodes[conflict], n.Name)
		}
	}
	for _, conflict := range slices.Sorted(maps.Keys(nodes)) {
		id, _, _ := strings.Cut(conflict, " ")
		add(false, "", "replace it there with a valid key, or restore it with:  maille keys add "+id,
			"the API key %s on %s; the command takes precedence", conflict, nodeList(s, nodes[conflict]))
	}
}

// secretProblems adds one problem for each API key whose secret is weak on any node.
func secretProblems(s *adminpb.StatusResponse, add addProblem) {
	const replace = "create another key with  maille keys add  and, once your app uses it, run:  maille keys withdraw "
	var example, short []string
	for _, n := range s.Nodes {
		example, short = append(example, n.ExampleKeys...), append(short, n.ShortKeys...)
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(example))) {
		add(true, "", replace+id, "the secret of API key %s is a published example: anyone who can reach a node can sign tokens", id)
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(short))) {
		add(false, "", replace+id, "the secret of API key %s is shorter than %d bytes: anyone who has a token can try to guess it offline", id, auth.MinSecretLen)
	}
}

// settingProblems adds a problem for each setting that must be identical on all nodes but is not.
func settingProblems(s *adminpb.StatusResponse, add addProblem) {
	names := make(map[string]map[string][]string) // node names, by setting and then by hash
	for _, n := range s.Nodes {
		for key, hash := range n.Settings {
			if names[key] == nil {
				names[key] = make(map[string][]string)
			}
			names[key][hash] = append(names[key][hash], n.Name)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(names)) {
		if len(names[key]) < 2 {
			continue
		}
		var groups []string
		for _, nodes := range names[key] {
			groups = append(groups, nodeList(s, nodes))
		}
		slices.Sort(groups)
		add(key == "keys", "", "set the same value in every node.yaml, and run on each node:  maille node reload",
			"the nodes do not have the same %s: %s", key, strings.Join(groups, " versus "))
	}
}

// linkProblems adds problems with links between nodes that are present. Both ends report a link, but it is listed once.
func linkProblems(s *adminpb.StatusResponse, present map[string]bool, add addProblem) {
	reported := make(map[[2]string]bool)
	for _, l := range slices.Concat(s.Links, s.OtherLinks) {
		pair := [2]string{min(l.Node, l.Peer), max(l.Node, l.Peer)}
		if !present[l.Node] || !present[l.Peer] || reported[pair] {
			continue
		}
		var p *adminpb.Problem
		kind := summary.LinkProblem(l)
		switch kind {
		case summary.LinkDown:
			p = add(true, "", "check UDP port 7883 between them",
				"no link between %s and %s, not even through a third node", pair[0], pair[1])
		case summary.LinkDetour:
			p = add(false, "", "check the network between them",
				"the path between %s and %s %s", pair[0], pair[1], detourText(l))
		case summary.LinkCongested:
			p = add(true, "", "", "the path from %s to %s carries %.0f of %.0f Mbit/s: participants receive less video", l.Node, l.Peer, l.EstimateBps/1e6, l.DemandBps/1e6)
		case summary.LinkLossy:
			p = add(false, "", "", "the path between %s and %s loses %.0f%%; retransmission repairs most of it", pair[0], pair[1], l.Loss*100)
		case summary.LinkReordering:
			p = add(false, "", "look for per-packet load balancing between them",
				"the path from %s to %s reorders packets by %.0f ms, which adds latency",
				l.Peer, l.Node, l.ReorderingMs)
		default:
			continue // the other end's report may still show a problem
		}
		p.Kind, p.Link, reported[pair] = kind, []string{pair[0], pair[1]}, true
	}
}

func detourText(l *adminpb.LinkStatus) string {
	fault := "carries no packets"
	switch detour.Cause(l.Detour) {
	case detour.Lossy:
		fault = "loses many packets"
	case detour.Congested:
		fault = "has too little bandwidth"
	case detour.Unstable:
		fault = "keeps failing"
	}
	if l.Via == "" {
		return fault + ": the link uses another source port"
	}
	return fault + ": the link passes through " + l.Via
}

// quotaProblems reports the store tables that are nearly full.
func quotaProblems(tables []store.Usage) (out []*adminpb.Problem) {
	total := 0
	for _, t := range tables {
		total += t.Bytes
		used := max(float64(t.Entries)/float64(t.MaxEntries), float64(t.Bytes)/float64(t.MaxBytes))
		if used > quotaWarning {
			out = append(out, &adminpb.Problem{
				Text: fmt.Sprintf("%s use %.0f%% of their quota: %d of %d entries, %s of %s",
					t.Name, used*100, t.Entries, t.MaxEntries, humanize.IBytes(uint64(t.Bytes)), humanize.IBytes(uint64(t.MaxBytes))),
				Next: quotaAdvice(t.Kind),
			})
		}
	}
	if used := float64(total) / store.Capacity; used > quotaWarning {
		largest := slices.MaxFunc(tables, func(a, b store.Usage) int { return a.Bytes - b.Bytes })
		out = append(out, &adminpb.Problem{
			Text: fmt.Sprintf("the store is %.0f%% full; %s use %s", used*100, largest.Name, humanize.IBytes(uint64(largest.Bytes))),
			Next: cmp.Or(largest.Advice, deleteUnused),
		})
	}
	return out
}

const deleteUnused = "delete those that you no longer need"

func quotaAdvice(k store.Kind) string {
	advice := "new entries are rejected at 100%; " + cmp.Or(k.Advice, deleteUnused)
	if k.Operator {
		return advice
	}
	return advice + ", or raise store_quota_scale and restart the nodes in turn, as in:  maille serve --store-quota-scale 2"
}

// restartRisk returns the reason why the named node should not be restarted now, or "" if a restart is safe. The
// remaining voters must form a majority. An empty name asks whether any node can be restarted, which requires all nodes
// to be healthy.
func restartRisk(s *adminpb.StatusResponse, name string) string {
	if !s.Quorum {
		return "the cluster has no leader"
	}
	voters := 0
	for _, m := range s.Nodes {
		switch {
		case m.State == view.Left.String():
			continue
		case m.Name == name: // ignore the node's own problems, which may be the reason for the restart
		case m.Stale:
			return m.Name + " is missing"
		case m.Silent:
			return m.Name + " does not answer"
		case m.State != view.Serving.String():
			return m.Name + " is " + m.State
		case m.Raft == "none":
			return m.Name + " is not yet a member"
		case m.DiskError != "":
			return "the disk of " + m.Name + " is failing"
		case m.RaftError != "":
			return m.Name + " takes no part in Raft"
		case m.CutOff:
			return m.Name + " is cut off"
		}
		if m.Raft == "leader" || m.Raft == "voter" {
			voters++
		}
	}
	for _, m := range s.Nodes {
		if m.Copying > 0 {
			return fmt.Sprintf("%s is still making a second copy of %d recordings, transcripts, chats or files", m.Name, m.Copying)
		}
	}
	if voters == 1 {
		return "there is only one voter; three voters tolerate one failure"
	}
	if voters < 3 {
		return fmt.Sprintf("with %d voters, none may be down; three voters tolerate one failure", voters)
	}
	return ""
}
