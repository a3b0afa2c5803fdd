package migrate

import (
	"cmp"
	"fmt"
	"time"
)

// A builtIn is a limit that LiveKit lets an operator set, and that is fixed in a node. A test compares the values with
// docs/limits.md.
type builtIn struct {
	key   string
	value int64
	unit  string
}

var builtInLimits = []builtIn{
	{"limit.max_agent_dispatches_per_room", 100, "dispatches"},
	{"limit.signal_message_size_limit", 4095 << 10, "bytes"},
	{"limit.agent_signal_message_size_limit", 4095 << 10, "bytes"},
	{"limit.max_api_request_body_size", 10 << 20, "bytes"},
	{"turn.per_user_relay_allocation_limit", 32, "allocations"},
}

func builtInRules() (rules []rule) {
	for _, l := range builtInLimits {
		text := fmt.Sprintf("the built-in limit of %d %s applies", l.value, l.unit)
		rules = append(rules, rule{l.key, Unnecessary, text + ", and a lower one is refused", func(t *translation) {
			if n := t.count(l.key); n > 0 && n < l.value {
				t.note(refused, text, l.key)
			} else {
				t.note(Unnecessary, text, l.key)
			}
		}})
	}
	return rules
}

// defaultRevocationTime is LiveKit's default for token_revocation.ttl.
const defaultRevocationTime = 11*time.Minute + 10*time.Second

func (t *translation) tokenRevocation() {
	const enabled, ttl = "token_revocation.enabled", "token_revocation.ttl"
	if t.flag(enabled) {
		d := cmp.Or(max(t.duration(ttl), 0), defaultRevocationTime)
		t.set("room.revocation_s", int64((d+time.Second-1)/time.Second), enabled, ttl)
	}
}
