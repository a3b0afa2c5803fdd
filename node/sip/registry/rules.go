package registry

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/proto/livekit"
)

func (r *Registry) createRule(ctx context.Context, c *livekit.CreateSIPDispatchRuleRequest) (*livekit.SIPDispatchRuleInfo, error) {
	rule := c.DispatchRule
	if rule == nil {
		rule = &livekit.SIPDispatchRuleInfo{
			Rule: c.GetRule(), TrunkIds: c.GetTrunkIds(), HidePhoneNumber: c.GetHidePhoneNumber(), Name: c.GetName(), Metadata: c.GetMetadata(),
			InboundNumbers: c.GetInboundNumbers(), Attributes: c.GetAttributes(), RoomPreset: c.GetRoomPreset(), RoomConfig: c.GetRoomConfig(),
		}
	}
	rule.SipDispatchRuleId = "SDR_" + rand.Text()[:12]
	rule.CreatedAt = timestamppb.New(time.Now())
	return r.putRule(ctx, rule)
}

func (r *Registry) updateRule(ctx context.Context, u *livekit.UpdateSIPDispatchRuleRequest) (*livekit.SIPDispatchRuleInfo, error) {
	unlock, err := r.ids.lock(ctx, u.SipDispatchRuleId)
	if err != nil {
		return nil, err
	}
	defer unlock()
	old, err := r.rule(u.SipDispatchRuleId)
	if err != nil {
		return nil, err
	}
	rule := u.GetReplace()
	if rule == nil {
		if u.GetUpdate() == nil {
			return nil, status.Error(codes.InvalidArgument, "set replace to the whole rule, or update to the fields that change")
		}
		if rule, err = updatedRule(old, u.GetUpdate()); err != nil {
			return nil, err
		}
	}
	rule.SipDispatchRuleId, rule.CreatedAt = old.SipDispatchRuleId, old.CreatedAt
	return r.putRule(ctx, rule)
}

func (r *Registry) putRule(ctx context.Context, rule *livekit.SIPDispatchRuleInfo) (*livekit.SIPDispatchRuleInfo, error) {
	direct, individual, callee := rule.Rule.GetDispatchRuleDirect(), rule.Rule.GetDispatchRuleIndividual(), rule.Rule.GetDispatchRuleCallee()
	if direct == nil && individual == nil && callee == nil || direct != nil && direct.RoomName == "" {
		return nil, status.Error(codes.InvalidArgument, "the rule does not specify a room: set rule.dispatch_rule_direct.room_name")
	}
	unlock, err := r.pins.lock(ctx, pinOf(rule))
	if err != nil {
		return nil, err
	}
	defer unlock()
	for _, other := range r.RulesWithPIN(pinOf(rule)) {
		if other.SipDispatchRuleId != rule.SipDispatchRuleId && conflict(other, rule) {
			return nil, status.Errorf(codes.AlreadyExists, "rule %s already exists for the same trunk, number and PIN", other.SipDispatchRuleId)
		}
	}
	rule.UpdatedAt = timestamppb.New(time.Now())
	if err := r.rules.Commit(ctx, rule.SipDispatchRuleId, rule); err != nil {
		return nil, err
	}
	return rule, nil
}

// conflict reports whether two rules with the same PIN could match the same caller.
func conflict(a, b *livekit.SIPDispatchRuleInfo) bool {
	return overlap(a.TrunkIds, b.TrunkIds) && overlap(a.InboundNumbers, b.InboundNumbers) && overlap(a.Numbers, b.Numbers)
}

// overlap reports whether two lists share an element. An empty list matches everything.
func overlap(a, b []string) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

func (r *Registry) rule(id string) (*livekit.SIPDispatchRuleInfo, error) {
	rule, ok := r.rules.Get(id)
	if !ok {
		return nil, status.Errorf(codes.NotFound, "requested sip dispatch rule does not exist: %q", id)
	}
	return rule, nil
}

// listRules decodes only the rules that can be on the requested page.
func (r *Registry) listRules(_ context.Context, l *livekit.ListSIPDispatchRuleRequest) (*livekit.ListSIPDispatchRuleResponse, error) {
	ids := slices.Compact(slices.Sorted(slices.Values(l.DispatchRuleIds)))
	if len(ids) == 0 {
		for _, e := range r.rules.Entries() {
			ids = append(ids, strings.TrimPrefix(e.Key, ruleKind.Prefix))
		}
	}
	out := new(livekit.ListSIPDispatchRuleResponse)
	for _, id := range ids {
		if n := int(l.Page.GetLimit()); n > 0 && len(out.Items) == n {
			break
		}
		if id <= l.Page.GetAfterId() {
			continue
		}
		if rule, ok := r.rules.Get(id); ok && overlap(l.TrunkIds, rule.TrunkIds) {
			out.Items = append(out.Items, rule)
		}
	}
	return out, nil
}

func (r *Registry) deleteRule(ctx context.Context, d *livekit.DeleteSIPDispatchRuleRequest) (*livekit.SIPDispatchRuleInfo, error) {
	unlock, err := r.ids.lock(ctx, d.SipDispatchRuleId)
	if err != nil {
		return nil, err
	}
	defer unlock()
	rule, err := r.rule(d.SipDispatchRuleId)
	if err != nil {
		return nil, err
	}
	return rule, r.rules.CommitDelete(ctx, d.SipDispatchRuleId)
}
