package registry

import (
	"cmp"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// maxSplitTargets limits the agents in a rule's agent_split, as on LiveKit's server.
const maxSplitTargets = 10

// NewRoomConfig is like RoomConfig, and adds the agent of the rule's agent_split that random, in [0, 1), selects.
func (r *Registry) NewRoomConfig(rule *livekit.SIPDispatchRuleInfo, random float64) *livekit.RoomConfiguration {
	c, split := r.RoomConfig(rule), rule.GetAgentSplit()
	draw := int64(random * float64(totalWeight(split)))
	for _, t := range split.GetTargets() {
		if draw -= int64(t.Weight); draw < 0 {
			c = cmp.Or(c, new(livekit.RoomConfiguration))
			c.Agents = []*livekit.RoomAgentDispatch{proto.CloneOf(t.Agent)}
			break
		}
	}
	return c
}

func totalWeight(split *livekit.SIPAgentSplit) (total int64) {
	for _, t := range split.GetTargets() {
		total += int64(t.Weight)
	}
	return total
}

// checkAgentSplit validates a rule that MarkScoped has processed.
func checkAgentSplit(rule *livekit.SIPDispatchRuleInfo) error {
	split := rule.AgentSplit
	switch {
	case split == nil:
		return nil
	case IsScoped(rule): // v1.4.0 overlooks the mark on a rule with a field that it does not know, and would lift the scope
		return status.Error(codes.Unimplemented, "agent_split is not supported in the rules of a key with a scope: use room_config.agents")
	case len(split.Targets) > maxSplitTargets || totalWeight(split) == 0:
		return invalid("agent_split needs 1 to %d targets, and one of them must have a weight", maxSplitTargets)
	case len(rule.RoomConfig.GetAgents()) > 0:
		return invalid("agent_split and room_config.agents exclude each other: remove one")
	}
	for _, t := range split.Targets {
		if t.Agent.GetAgentName() == "" {
			return invalid("a target of agent_split has no agent.agent_name")
		}
		if err := CheckParticipant(t.Agent.Metadata, t.Agent.Attributes); err != nil {
			return err
		}
	}
	return nil
}
