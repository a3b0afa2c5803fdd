package registry

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/sip/number"
	"maille/node/store"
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
	return store.Transact(ctx, r.store, func(tx *store.Tx) (*livekit.SIPDispatchRuleInfo, error) { return r.putRule(ctx, tx, nil, rule) })
}

func (r *Registry) updateRule(ctx context.Context, u *livekit.UpdateSIPDispatchRuleRequest) (*livekit.SIPDispatchRuleInfo, error) {
	return store.Transact(ctx, r.store, func(tx *store.Tx) (*livekit.SIPDispatchRuleInfo, error) {
		if err := tx.Lock(ctx, idLocks, u.SipDispatchRuleId); err != nil {
			return nil, err
		}
		old, err := r.rule(ctx, u.SipDispatchRuleId)
		if err != nil {
			return nil, err
		}
		rule := proto.CloneOf(u.GetReplace())
		if rule == nil {
			if u.GetUpdate() == nil {
				return nil, status.Error(codes.InvalidArgument, "set replace to the whole rule, or update to the fields that change")
			}
			if rule, err = updatedRule(proto.CloneOf(old), u.GetUpdate()); err != nil {
				return nil, err
			}
		}
		rule.SipDispatchRuleId, rule.CreatedAt = old.SipDispatchRuleId, old.CreatedAt
		return r.putRule(ctx, tx, old, rule)
	})
}

// putRule stores a rule. old is the rule that it replaces, or nil.
func (r *Registry) putRule(ctx context.Context, tx *store.Tx, old, rule *livekit.SIPDispatchRuleInfo) (*livekit.SIPDispatchRuleInfo, error) {
	scope, scoped := r.Scope(ctx), false
	if scope != nil {
		scoped = true
	} else if previous := r.ruleScope(old); previous != nil {
		scoped = r.owns(previous, rule) // an operator's edit does not widen a scope's rule by accident
	}
	MarkScoped(rule, scoped)
	if err := restoreSecrets(old, rule); err != nil {
		return nil, err
	}
	if err := cmp.Or(r.checkRule(rule), checkUsableRule(old, rule), r.checkScope(scope, rule), r.checkQuota(old, rule)); err != nil {
		return nil, err
	}
	if err := tx.Lock(ctx, pinLocks, PINOf(rule)); err != nil {
		return nil, err
	}
	for _, other := range r.RulesWithPIN(PINOf(rule)) {
		switch {
		case other.SipDispatchRuleId == rule.SipDispatchRuleId || !r.conflict(other, rule):
		case r.owns(scope, other):
			return nil, status.Errorf(codes.AlreadyExists, "rule %s already exists for the same trunk, number and PIN", other.SipDispatchRuleId)
		default:
			return nil, status.Error(codes.AlreadyExists, "another application has a rule for the same trunk, number and PIN")
		}
	}
	rule.UpdatedAt = timestamppb.New(time.Now())
	if err := r.rules.CommitIn(ctx, tx, rule.SipDispatchRuleId, rule); err != nil {
		return nil, err
	}
	return unmarked(rule), nil
}

// unmarked prepares a stored rule for a response.
func unmarked(rule *livekit.SIPDispatchRuleInfo) *livekit.SIPDispatchRuleInfo {
	MarkScoped(rule, false)
	return withoutSecrets(rule)
}

// conflict reports whether two rules with the same PIN cannot both be stored. As on LiveKit's server, a specific rule may
// stand beside a default one, and takes precedence. That does not hold across scopes, where it would let one
// application take the callers of another.
func (r *Registry) conflict(a, b *livekit.SIPDispatchRuleInfo) bool {
	inAllLists := func(holds func(a, b []string) bool) bool {
		return holds(a.TrunkIds, b.TrunkIds) && holds(a.InboundNumbers, b.InboundNumbers) && holds(a.Numbers, b.Numbers)
	}
	switch {
	case !inAllLists(overlap):
		return false
	case r.ruleScope(a) == r.ruleScope(b):
		return inAllLists(func(a, b []string) bool { return (len(a) == 0) == (len(b) == 0) })
	}
	return slices.ContainsFunc(r.inboundNames(), func(t trunkName) bool { return r.matchesTrunk(a, t) && r.matchesTrunk(b, t) })
}

// MatchesTrunkID reports whether the trunk_ids of a rule are empty or contain id.
func MatchesTrunkID(rule *livekit.SIPDispatchRuleInfo, id string) bool {
	return len(rule.TrunkIds) == 0 ||
		slices.ContainsFunc(rule.TrunkIds, func(listed string) bool { return number.Identical(listed, id) })
}

// overlap reports whether two lists have a value in common, ignoring a leading +. An empty list contains every value.
func overlap(a, b []string) bool {
	in := make(map[string]bool, len(a))
	for _, s := range a {
		in[strings.TrimPrefix(s, "+")] = true
	}
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(b, func(s string) bool { return in[strings.TrimPrefix(s, "+")] })
}

// rule returns a rule that the API call's key owns.
func (r *Registry) rule(ctx context.Context, id string) (*livekit.SIPDispatchRuleInfo, error) {
	rule, ok := r.rules.Get(id)
	if !ok || !r.owns(r.Scope(ctx), rule) {
		return nil, status.Errorf(codes.NotFound, "requested sip dispatch rule does not exist: %.64q", id)
	}
	return rule, nil
}

// listRules decodes only the rules that can be on the requested page.
func (r *Registry) listRules(ctx context.Context, l *livekit.ListSIPDispatchRuleRequest) (*livekit.ListSIPDispatchRuleResponse, error) {
	ids := slices.Compact(slices.Sorted(slices.Values(l.DispatchRuleIds)))
	if len(ids) == 0 {
		ids = r.ruleIDs()
	}
	out, scope := new(livekit.ListSIPDispatchRuleResponse), r.Scope(ctx)
	for _, id := range ids {
		if n := int(l.Page.GetLimit()); n > 0 && len(out.Items) == n {
			break
		}
		if id <= l.Page.GetAfterId() {
			continue
		}
		if rule, ok := r.rules.Get(id); ok && overlap(l.TrunkIds, rule.TrunkIds) && r.owns(scope, rule) {
			out.Items = append(out.Items, unmarked(rule))
		}
	}
	return out, nil
}

func (r *Registry) deleteRule(ctx context.Context, d *livekit.DeleteSIPDispatchRuleRequest) (*livekit.SIPDispatchRuleInfo, error) {
	return store.Transact(ctx, r.store, func(tx *store.Tx) (*livekit.SIPDispatchRuleInfo, error) {
		if err := tx.Lock(ctx, idLocks, d.SipDispatchRuleId); err != nil {
			return nil, err
		}
		rule, err := r.rule(ctx, d.SipDispatchRuleId)
		if err != nil {
			return nil, err
		}
		return unmarked(rule), r.rules.CommitDeleteIn(ctx, tx, d.SipDispatchRuleId)
	})
}
