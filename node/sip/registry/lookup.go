package registry

import (
	"fmt"
	"strings"
	"sync"

	"maille/proto/livekit"
)

// RulesWithPIN returns the dispatch rules with the given PIN, sorted by ID. An empty PIN selects the rules that have no
// PIN.
func (r *Registry) RulesWithPIN(pin string) []*livekit.SIPDispatchRuleInfo {
	return values(r.rules.Find(pinLabel(pin)))
}

// LongestPIN returns the length of the longest PIN among the rules for which applies returns true, or 0 if none has a
// PIN. applies may only read a rule's TrunkIds, InboundNumbers and Numbers, and pass the rule to Permits.
func (r *Registry) LongestPIN(applies func(*livekit.SIPDispatchRuleInfo) bool) (n int) {
	r.lengths.mu.Lock()
	defer r.lengths.mu.Unlock()
	for _, g := range r.lengths.groups {
		if g.length > n && applies(g.sample) {
			n = g.length
		}
	}
	return n
}

// PINOf returns the PIN of a rule, or "".
func PINOf(r *livekit.SIPDispatchRuleInfo) string {
	return r.Rule.GetDispatchRuleDirect().GetPin() + r.Rule.GetDispatchRuleIndividual().GetPin() + r.Rule.GetDispatchRuleCallee().GetPin()
}

// RoomOf returns the room name or room prefix of a rule, which may be nil.
func RoomOf(r *livekit.SIPDispatchRuleInfo) string {
	kind := r.GetRule()
	return kind.GetDispatchRuleDirect().GetRoomName() + kind.GetDispatchRuleIndividual().GetRoomPrefix() + kind.GetDispatchRuleCallee().GetRoomPrefix()
}

func pinLabel(pin string) string   { return "pin:" + pin }
func roomLabel(room string) string { return "room:" + room }

func ruleLabels(r *livekit.SIPDispatchRuleInfo) []string {
	return []string{pinLabel(PINOf(r)), roomLabel(RoomOf(r))}
}

// ruleIDs returns the sorted IDs of all rules, without decoding the rules.
func (r *Registry) ruleIDs() (ids []string) {
	for _, e := range r.rules.Entries() {
		ids = append(ids, strings.TrimPrefix(e.Key, ruleKind.Prefix))
	}
	return ids
}

// pinLengths groups the rules that apply to the same calls and have PINs of the same length. LongestPIN runs for every
// digit that a caller enters, and the rules of all meetings usually form one group.
type pinLengths struct {
	registry *Registry

	mu      sync.Mutex           // guards the fields below
	groups  map[string]*pinGroup // by pinGroup.key
	groupOf map[string]*pinGroup // by rule ID
}

type pinGroup struct {
	key    string
	sample *livekit.SIPDispatchRuleInfo // only the fields that select calls
	length int
	size   int // number of rules
}

func newPINLengths(r *Registry) *pinLengths {
	p := &pinLengths{registry: r, groups: make(map[string]*pinGroup), groupOf: make(map[string]*pinGroup)}
	p.mu.Lock()
	defer p.mu.Unlock()
	r.rules.Watch(p.refresh)
	for _, row := range r.rules.List("") {
		p.add(row.ID, row.Value)
	}
	return p
}

func (p *pinLengths) refresh(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g := p.groupOf[id]; g != nil {
		delete(p.groupOf, id)
		if g.size--; g.size == 0 {
			delete(p.groups, g.key)
		}
	}
	if rule, ok := p.registry.rules.Get(id); ok {
		p.add(id, rule)
	}
}

// add must be called with mu held.
func (p *pinLengths) add(id string, rule *livekit.SIPDispatchRuleInfo) {
	length := len(PINOf(rule))
	if length == 0 {
		return
	}
	key := fmt.Sprintf("%d %q %q %q", length, rule.TrunkIds, rule.InboundNumbers, rule.Numbers)
	if scope := p.registry.ruleScope(rule); scope != nil {
		key += " " + scope.Name
	}
	g := p.groups[key]
	if g == nil {
		g = &pinGroup{key: key, length: length, sample: &livekit.SIPDispatchRuleInfo{
			Rule: rule.Rule, TrunkIds: rule.TrunkIds, InboundNumbers: rule.InboundNumbers, Numbers: rule.Numbers,
		}}
		MarkScoped(g.sample, IsScoped(rule))
		p.groups[key] = g
	}
	g.size++
	p.groupOf[id] = g
}
