package history

import (
	"maps"
	"slices"
	"strings"
)

// minVoters is the smallest number of voters that tolerates a failure.
const minVoters = 3

func (c *checker) checkProcesses() {
	for _, p := range c.events[Panicked] {
		c.violated(Process, "%s: %s", p.Node, p.Error)
	}
}

func (c *checker) checkVoters() {
	for _, s := range c.events[Stopped] {
		if c.checked(Voters); s.Voters < minVoters {
			c.violated(Voters, "stopping %s left %d voters", s.Node, s.Voters)
		}
	}
	for _, s := range c.events[Cluster] {
		if c.checked(Voters); s.Error != "" || s.Voters < min(minVoters, s.Nodes) {
			c.violated(Voters, "%d of %d running nodes vote %s", s.Voters, s.Nodes, s.Error)
		}
	}
}

func (c *checker) checkStore() {
	for _, s := range c.events[Stored] {
		c.checkEntries(Acknowledged, s)
		holders := make(map[string]string) // by PIN
		for _, key := range slices.Sorted(maps.Keys(s.Entries)) {
			if !strings.HasPrefix(key, "rule/") {
				continue
			}
			pin := s.Entries[key]
			if c.checked(Unique); holders[pin] != "" {
				c.violated(Unique, "%s and %s have PIN %s on %s", holders[pin], key, pin, s.Node)
			}
			holders[pin] = key
		}
	}
	for _, s := range c.events[Restored] {
		c.checkEntries(Snapshot, s)
	}
}

// checkEntries checks that a store holds every acknowledged write.
func (c *checker) checkEntries(i Invariant, s Event) {
	for _, call := range c.events[Call] {
		if call.Error != "" || call.Name != "CreateSIPDispatchRule" && call.Name != "ChangeKey" {
			continue
		}
		if c.checked(i); s.Entries[call.Key] != call.Value {
			c.violated(i, "%s is %q on %s, want %q %s", call.Key, s.Entries[call.Key], s.Node, call.Value, s.Error)
		}
	}
}
