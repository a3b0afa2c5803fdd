package registry

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/config"
	"maille/proto/livekit"
)

// scopedField is the number of a field that LiveKit's messages do not define, so JSON omits it.
// It marks a stored rule or a forwarded request that comes from a key with a scope. The scope itself
// follows from the room, so renaming a scope or rotating its key does not lift the restriction.
const scopedField = 60001

var scopedMark = protowire.AppendVarint(protowire.AppendTag(nil, scopedField, protowire.VarintType), 1)

// MarkScoped records in m whether it comes from a key with a scope. It replaces the unknown fields of m.
func MarkScoped(m proto.Message, scoped bool) {
	m.ProtoReflect().SetUnknown(nil)
	if scoped {
		m.ProtoReflect().SetUnknown(slices.Clone(scopedMark))
	}
}

// IsScoped reports whether MarkScoped has marked m. A later release may have added fields, which are encoded before the mark.
func IsScoped(m proto.Message) bool {
	return bytes.HasSuffix(m.ProtoReflect().GetUnknown(), scopedMark)
}

// scopes returns the current scopes. A request that overlaps a change of the scopes can be refused, because the old
// and the new ones are not equal.
func (r *Registry) scopes() config.Scopes { return r.config.Current().Scopes }

// Scope returns the scope of the key that made an API call, or nil.
func (r *Registry) Scope(ctx context.Context) *config.Scope {
	if key, ok := api.Key(ctx); ok {
		return r.scopes().OfKey(key)
	}
	return nil
}

// requireUnscoped guards changes to trunks, which all applications share.
func (r *Registry) requireUnscoped(ctx context.Context) error {
	if scope := r.Scope(ctx); scope != nil {
		return status.Errorf(codes.PermissionDenied, "keys of the scope %q cannot create, change or delete trunks: use a key without a scope", scope.Name)
	}
	return nil
}

// roomScope returns the scope that contains every room to which a rule can lead, or nil.
func (r *Registry) roomScope(rule *livekit.SIPDispatchRuleInfo) *config.Scope {
	room := RoomOf(rule)
	if rule.Rule.GetDispatchRuleDirect() != nil {
		return r.scopes().OfRoom(room)
	}
	if room == "" {
		return nil
	}
	scope := scopeOfPrefix(r.scopes(), room+"_")
	// If the phone number is empty and no random suffix is added, the prefix is the whole name.
	random := rule.Rule.GetDispatchRuleCallee().GetRandomize() || rule.Rule.GetDispatchRuleIndividual() != nil && !rule.Rule.GetDispatchRuleIndividual().NoRandomness
	if !random && r.scopes().OfRoom(room) != scope {
		return nil
	}
	return scope
}

// scopeOfPrefix returns the scope that contains every room whose name starts with prefix, or nil.
func scopeOfPrefix(scopes config.Scopes, prefix string) *config.Scope {
	matchesAll := func(pattern string) bool {
		return strings.HasSuffix(pattern, "*") && config.Scopes{{Rooms: []string{pattern}}}.OfRoom(prefix) != nil
	}
	matchesSome := func(pattern string) bool {
		head, _, wildcard := strings.Cut(pattern, "*")
		return strings.HasPrefix(head, prefix) || wildcard && strings.HasPrefix(prefix, head)
	}
	for i, s := range scopes {
		if slices.ContainsFunc(s.Rooms, matchesAll) {
			return &scopes[i]
		}
		if slices.ContainsFunc(s.Rooms, matchesSome) {
			return nil
		}
	}
	return nil
}

// ruleScope returns the scope that restricts a stored rule. It is nil for the rules of keys without a scope.
func (r *Registry) ruleScope(rule *livekit.SIPDispatchRuleInfo) *config.Scope {
	if !IsScoped(rule) {
		return nil
	}
	return r.roomScope(rule)
}

// trunkName identifies an inbound trunk in the two ways that sip_trunks can refer to it.
type trunkName struct{ id, name string }

// inboundNames lists the inbound trunks from the configuration and from the API.
func (r *Registry) inboundNames() []trunkName {
	var all []trunkName
	for _, t := range r.configured {
		all = append(all, trunkName{t.Name, t.Name})
	}
	for _, t := range r.InboundTrunks() {
		all = append(all, trunkName{t.SipTrunkId, t.Name})
	}
	return all
}

// owns reports whether a scope's keys can see and change a rule. A nil scope owns all rules.
func (r *Registry) owns(scope *config.Scope, rule *livekit.SIPDispatchRuleInfo) bool {
	return scope == nil || r.roomScope(rule) == scope && !slices.ContainsFunc(rule.TrunkIds, func(id string) bool {
		t, _ := r.inbound.Get(id) // a configured trunk is not stored, and its ID is its name
		return !scope.AllowsTrunk(id, t.GetName())
	})
}

// Permits reports whether the scope of a stored rule lets it match calls on a trunk. A rule without a PIN takes every
// call, so it needs a trunk that no other scope uses.
func (r *Registry) Permits(rule *livekit.SIPDispatchRuleInfo, trunkID, trunkName string) bool {
	scope := r.ruleScope(rule)
	return scope == nil || scope.AllowsTrunk(trunkID, trunkName) && (PINOf(rule) != "" || !slices.ContainsFunc(r.scopes(), func(other config.Scope) bool {
		return other.Name != scope.Name && other.AllowsTrunk(trunkID, trunkName)
	}))
}

// matchesTrunk reports whether a rule can match calls on a trunk.
func (r *Registry) matchesTrunk(rule *livekit.SIPDispatchRuleInfo, t trunkName) bool {
	return MatchesTrunkID(rule, t.id) && r.Permits(rule, t.id, t.name)
}

// checkScope refuses a rule that a scope's key must not store. The rule must already be marked.
func (r *Registry) checkScope(scope *config.Scope, rule *livekit.SIPDispatchRuleInfo) error {
	denied := func(format string) error { return status.Errorf(codes.PermissionDenied, format, scope.Name) }
	switch {
	case scope == nil:
	case r.roomScope(rule) != scope:
		return denied("the rule can lead to a room outside the scope %q: use a room name or prefix that matches the scope's rooms")
	case !r.scopes().AllowsPreset(scope, r.RoomConfig(rule).GetName()):
		return denied("the room preset is not in presets of the scope %q")
	case !r.owns(scope, rule):
		return denied("trunk_ids contains a trunk that is not in sip_trunks of the scope %q")
	case PINOf(rule) == "" && !slices.ContainsFunc(r.inboundNames(), func(t trunkName) bool { return r.matchesTrunk(rule, t) }):
		return denied("a rule without a PIN needs a trunk that only the scope %q uses: set a PIN")
	}
	return nil
}
