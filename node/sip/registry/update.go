package registry

import (
	"maps"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/proto/livekit"
)

func updatedRule(rule *livekit.SIPDispatchRuleInfo, u *livekit.SIPDispatchRuleUpdate) (*livekit.SIPDispatchRuleInfo, error) {
	var err error
	if rule.TrunkIds, err = updatedList(rule.TrunkIds, u.TrunkIds); err != nil {
		return nil, err
	}
	if u.Rule != nil {
		rule.Rule = u.Rule
	}
	if u.Name != nil {
		rule.Name = *u.Name
	}
	if u.Metadata != nil {
		rule.Metadata = *u.Metadata
	}
	if len(u.Attributes) > 0 {
		if rule.Attributes == nil {
			rule.Attributes = make(map[string]string)
		}
		maps.Copy(rule.Attributes, u.Attributes)
		maps.DeleteFunc(rule.Attributes, func(_, value string) bool { return value == "" })
	}
	if u.MediaEncryption != nil { //nolint:staticcheck // deprecated, but backends still send it
		rule.MediaEncryption = *u.MediaEncryption //nolint:staticcheck // see above
	}
	if u.Media != nil {
		rule.Media = u.Media
	}
	return rule, nil
}

// updatedList applies u to list. Like LiveKit's server, it rejects updates that are empty or contradictory.
func updatedList(list []string, u *livekit.ListUpdate) ([]string, error) {
	if u == nil {
		return list, nil
	}
	ways := 0
	for _, used := range []bool{u.Clear, len(u.Set) > 0, len(u.Add)+len(u.Remove) > 0} {
		if used {
			ways++
		}
	}
	if ways != 1 || slices.Contains(slices.Concat(u.Set, u.Add, u.Remove), "") {
		return nil, status.Error(codes.InvalidArgument, "a list update must use exactly one of set, clear or add/remove, and must not contain empty elements")
	}
	if len(u.Set) > 0 || u.Clear {
		return u.Set, nil
	}
	list = slices.DeleteFunc(list, func(s string) bool { return slices.Contains(u.Remove, s) })
	for _, s := range u.Add {
		if !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	return list, nil
}
