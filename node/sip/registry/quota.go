package registry

import (
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

const (
	// maxRoomRules limits the rules that lead to one room or room prefix. It allows a personal PIN for each participant
	// of a large meeting.
	maxRoomRules = 1000
	// maxScopedRuleSize limits one rule of a scope, in bytes. Concurrent requests pass the quota check together, so
	// this limits by how much a scope can exceed its share.
	maxScopedRuleSize = 64 << 10
)

// checkQuota refuses a rule that exceeds the quota of its room or scope. old is the rule that it replaces, or nil. Each
// scope gets an equal share of the table, and one share is left for the keys without a scope.
func (r *Registry) checkQuota(old, rule *livekit.SIPDispatchRuleInfo) error {
	room := RoomOf(rule)
	if room != "" && RoomOf(old) != room && r.rules.Count(roomLabel(room)) >= maxRoomRules {
		return status.Errorf(codes.ResourceExhausted, "room %q has reached its limit of %d dispatch rules: delete unused rules", room, maxRoomRules)
	}
	scope := r.ruleScope(rule)
	if scope == nil {
		return nil
	}
	size, shares := proto.Size(rule), len(r.scopes())+1
	if size > maxScopedRuleSize {
		return invalid("the rule has %d bytes, and the limit for a key with a scope is %d", size, maxScopedRuleSize)
	}
	if used := r.usage.without(scope.Name, rule.SipDispatchRuleId); used.rules >= maxRules/shares || used.bytes+size > maxRulesSize/shares {
		return status.Errorf(codes.ResourceExhausted, "the scope %q has reached its limit of %d dispatch rules or %d MiB: delete unused rules",
			scope.Name, maxRules/shares, maxRulesSize/shares>>20)
	}
	return nil
}

// scopeUsage counts the stored rules of each scope.
type scopeUsage struct {
	registry *Registry

	mu     sync.Mutex            // guards the fields below
	totals map[string]usage      // by scope name
	rules  map[string]scopedRule // by rule ID
}

type usage struct{ rules, bytes int }

func (u usage) plus(rules, bytes int) usage { return usage{u.rules + rules, u.bytes + bytes} }

type scopedRule struct {
	scope string
	bytes int
}

func newScopeUsage(r *Registry) *scopeUsage {
	u := &scopeUsage{registry: r, totals: make(map[string]usage), rules: make(map[string]scopedRule)}
	r.rules.Watch(u.refresh)
	r.config.OnReload(u.refreshAll)
	u.refreshAll()
	return u
}

func (u *scopeUsage) refreshAll() {
	for _, id := range u.registry.ruleIDs() {
		u.refresh(id)
	}
}

func (u *scopeUsage) refresh(id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if old, ok := u.rules[id]; ok {
		u.totals[old.scope] = u.totals[old.scope].plus(-1, -old.bytes)
		delete(u.rules, id)
	}
	rule, ok := u.registry.rules.Get(id)
	if !ok {
		return
	}
	if scope := u.registry.ruleScope(rule); scope != nil {
		size := proto.Size(rule)
		u.totals[scope.Name] = u.totals[scope.Name].plus(1, size)
		u.rules[id] = scopedRule{scope.Name, size}
	}
}

// without returns the usage of a scope, not counting the rule with the given ID.
func (u *scopeUsage) without(scope, id string) usage {
	u.mu.Lock()
	defer u.mu.Unlock()
	if old := u.rules[id]; old.scope == scope {
		return u.totals[scope].plus(-1, -old.bytes)
	}
	return u.totals[scope]
}
