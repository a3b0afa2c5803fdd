package registry

import (
	"regexp"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/util/redact"
	"maille/proto/livekit"
)

// withoutSecrets returns a rule without the storage credentials and stream keys of its automatic recordings.
func withoutSecrets(rule *livekit.SIPDispatchRuleInfo) *livekit.SIPDispatchRuleInfo {
	if rule.GetRoomConfig().GetEgress() == nil {
		return rule
	}
	out := proto.CloneOf(rule)
	out.RoomConfig.Egress = redact.Message(rule.RoomConfig.Egress)
	return out
}

// placeholder matches what package redact puts in the place of a secret.
var placeholder = regexp.MustCompile(`\{(secret|[^{}]*\.\.\.[^{}]*)\}`)

// restoreSecrets lets a client send back a rule that it has received. old is the rule that it replaces, or nil.
func restoreSecrets(old, rule *livekit.SIPDispatchRuleInfo) error {
	sent := rule.GetRoomConfig().GetEgress()
	if sent != nil && proto.Equal(sent, withoutSecrets(old).GetRoomConfig().GetEgress()) {
		rule.RoomConfig.Egress = old.RoomConfig.Egress
	} else if encoded, _ := proto.Marshal(sent); placeholder.Match(encoded) {
		return status.Error(codes.InvalidArgument,
			"room_config.egress has a placeholder from a response; send its secrets again if you change or copy it")
	}
	return nil
}
