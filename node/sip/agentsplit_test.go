package sip

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"maille/node/sip/registry"
)

func splitJSON(weights ...int) string {
	var targets []string
	for i, w := range weights {
		targets = append(targets, fmt.Sprintf(`{"agent":{"agent_name":"agent%d"},"weight":%d}`, i, w))
	}
	return `,"agent_split":{"targets":[` + strings.Join(targets, ",") + `]}`
}

func TestAgentSplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		n := f.start("paris", withPorts)
		for _, fields := range []string{
			splitJSON(), splitJSON(0), splitJSON(1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1), `,"agent_split":{"targets":[{"weight":1}]}`,
			splitJSON(1) + `,"room_config":{"agents":[{"agent_name":"a"}]}`,
		} {
			if _, e := n.call("CreateSIPDispatchRule", ruleJSON("standup", "", fields)); e["code"] != "invalid_argument" {
				t.Errorf("%s: %v", fields, e)
			}
		}
		n.mustCall("CreateSIPDispatchRule", ruleJSON("standup", "", splitJSON(0, 9, 0, 1)))
		rule, drawn := n.registry.RulesWithPIN("")[0], map[string]int{}
		for i := range 100 {
			for _, a := range n.registry.NewRoomConfig(rule, (float64(i)+0.5)/100).GetAgents() {
				drawn[a.AgentName]++
			}
		}
		if !maps.Equal(drawn, map[string]int{"agent1": 90, "agent3": 10}) {
			t.Errorf("agents: %v", drawn)
		}
		if f.newPhone(n, 0, 0).dial(pcmu, ""); len(n.lastJoin().config.GetAgents()) != 1 {
			t.Errorf("the room's configuration is %v", n.lastJoin().config)
		}

		registry.MarkScoped(rule, true)
		rule.ProtoReflect().SetUnknown(append([]byte{0xf8, 0x07, 1}, rule.ProtoReflect().GetUnknown()...)) // field 127
		if !registry.IsScoped(rule) {
			t.Error("a field of a later release lifts the rule's scope")
		}
	})
}
