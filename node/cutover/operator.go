package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/cluster"
	"maille/node/config"
	"maille/node/signal"
	adminpb "maille/proto/admin"
	cutoverpb "maille/proto/cutover"
)

// selectorLimit is the number of patterns and scopes in a rule. Each new room is matched against all of them.
const selectorLimit = 1000

// Set replaces the rule. A rule that selects nothing is the rollback, which needs only a quorum. Any other is refused while
// a node would ignore it.
func (s *Service) Set(ctx context.Context, rule *cutoverpb.Rule) error {
	if err := checkRule(rule, s.deps.Config.Current().Scopes); err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	if rule.Share > 0 || len(rule.Rooms)+len(rule.Scopes) > 0 {
		if others := s.disagreements(s.collectReports(ctx)); len(others) > 0 {
			return status.Error(codes.FailedPrecondition, strings.Join(others, "; "))
		}
	}
	if err := s.rules.Commit(ctx, ruleID, rule); err != nil {
		return err
	}
	s.deps.Log.Info("cutover: rule changed", "maille_serves", Describe(rule))
	return nil
}

func checkRule(rule *cutoverpb.Rule, scopes config.Scopes) error {
	switch {
	case rule.Share > fullShare:
		return fmt.Errorf("the share must be between 0 and %d", fullShare)
	case len(rule.Rooms)+len(rule.Scopes) > selectorLimit:
		return fmt.Errorf("a rule can have at most %d patterns and scopes", selectorLimit)
	case slices.ContainsFunc(rule.Rooms, func(p string) bool { return p == "" || len(p) > signal.MaxName }):
		return fmt.Errorf("a room pattern must be 1 to %d bytes long", signal.MaxName)
	}
	for _, name := range rule.Scopes {
		if !slices.ContainsFunc(scopes, func(s config.Scope) bool { return s.Name == name }) {
			return fmt.Errorf("the scopes setting has no scope %q", name)
		}
	}
	return nil
}

// disagreements describes the nodes that can split a room, because they do not use this node's cutover.url.
func (s *Service) disagreements(reports []nodeReport) (out []string) {
	for _, r := range reports {
		if errors.Is(r.err, cluster.ErrAbsent) { // also the answer of v1.4.0
			out = append(out, r.node+" serves every room itself: upgrade it if necessary, set its cutover.url, and restart it")
		} else if r.err == nil && r.Url != s.livekit.url.String() {
			out = append(out, fmt.Sprintf("%s has the cutover.url %s: give all nodes the same one", r.node, r.Url))
		}
	}
	return out
}

// Summary counts the rooms on each side, and says whether LiveKit is still needed.
func (s *Service) Summary(ctx context.Context) *cutoverpb.Summary {
	inv, _ := s.recentInventory(ctx)
	return s.summarize(inv)
}

// summarize takes a nil inventory if LiveKit has not answered.
func (s *Service) summarize(inv *inventory) *cutoverpb.Summary {
	here := s.recordedRooms()
	out := &cutoverpb.Summary{Rule: s.rule(), MailleRooms: uint32(len(here)), LivekitAnswers: inv != nil}
	waitFor := func(n int, noun, suffix string) {
		if n > 0 {
			out.WaitingFor = append(out.WaitingFor, english.Plural(n, noun, "")+suffix)
		}
	}
	assigned := 0 // to LiveKit, which is not known to use the name
	for room, a := range s.allAssignments() {
		if a.Side == livekitSide && (inv == nil || !inv.inUse[room]) {
			assigned++
		}
	}
	if out.Rule.Share < fullShare {
		out.WaitingFor = append(out.WaitingFor, "a share of 100%")
	}
	if !s.current() {
		out.WaitingFor = append(out.WaitingFor, "contact with the cluster's leader")
	}
	if inv == nil {
		out.LivekitRooms, out.WaitingFor = uint32(assigned), append(out.WaitingFor, "an answer from LiveKit")
		return out
	}
	out.LivekitRooms, out.SplitRooms = uint32(len(inv.rooms)), uint32(len(inv.split(here)))
	waitFor(len(inv.rooms), "room", " to end")
	waitFor(inv.recordings, "recording", " to end")
	waitFor(inv.ingresses, "ingress", " to be deleted")
	waitFor(inv.rules, "dispatch rule", " to be deleted")
	waitFor(inv.trunks, "SIP trunk", " to be moved and then deleted")
	waitFor(assigned, "room name", " to be released")
	out.CanTurnOff = len(out.WaitingFor) == 0
	return out
}

// Status adds the traffic of all nodes that answer to the Summary.
func (s *Service) Status(ctx context.Context) *cutoverpb.Status {
	reports := s.collectReports(ctx)
	inv, err := s.recentInventory(ctx)
	out := &cutoverpb.Status{
		Url: s.livekit.url.String(), Summary: s.summarize(inv), Warnings: s.disagreements(reports),
		Maille: new(cutoverpb.Traffic), Livekit: new(cutoverpb.Traffic),
	}
	if err != nil {
		out.Warnings = append(out.Warnings, "LiveKit does not answer: "+err.Error())
	}
	for _, r := range reports {
		if warning := r.releaseWarning(); warning != "" {
			out.Warnings = append(out.Warnings, warning)
		}
		if r.err == nil {
			addTraffic(out.Maille, r.Maille)
			addTraffic(out.Livekit, r.Livekit)
			out.Refused, out.Workers, out.SharedWorkers = out.Refused+r.Refused, out.Workers+r.Workers, out.SharedWorkers+r.SharedWorkers
		}
	}
	return out
}

// releaseWarning says why a node delays the release of room names, or returns "". It never advises removing a node that has
// answered, because that node may still serve rooms.
func (r nodeReport) releaseWarning() string {
	const effect = ", so the names of earlier rooms on maille are not released; "
	switch {
	case r.GetCurrent() || errors.Is(r.err, cluster.ErrAbsent):
		return ""
	case r.err == nil:
		return r.node + " has just started or has no leader" + effect + "if this lasts, see:  maille status"
	}
	return r.node + " does not answer" + effect + "if it is gone for good:  maille node remove " + r.node
}

func addTraffic(sum, t *cutoverpb.Traffic) {
	sum.Joins += t.GetJoins()
	sum.FailedJoins += t.GetFailedJoins()
	sum.Reconnections += t.GetReconnections()
	sum.FailedReconnections += t.GetFailedReconnections()
	sum.AnswerSeconds += t.GetAnswerSeconds()
	sum.ApiCalls += t.GetApiCalls()
	sum.ApiErrors += t.GetApiErrors()
}

// problems reports what the leader's last sweep has found.
func (s *Service) problems() (out []*adminpb.Problem) {
	if n := s.splitRooms.Load(); n > 0 {
		out = append(out, &adminpb.Problem{
			Urgent: true, Text: "has found " + english.Plural(int(n), "room", "") + " on both maille and LiveKit; its log names one",
			Next: "send all clients and backends through nodes that have cutover.url",
		})
	}
	if s.livekitDown.Load() {
		out = append(out, &adminpb.Problem{
			Urgent: true, Text: "gets no answer from LiveKit, so new rooms are refused",
			Next: "if LiveKit is gone for good, remove cutover.url from all nodes; otherwise see:  maille cutover status",
		})
	}
	return out
}
