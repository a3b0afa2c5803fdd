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
	updateField(&rule.Name, u.Name)
	updateField(&rule.Metadata, u.Metadata)
	if len(u.Attributes) > 0 {
		if rule.Attributes == nil {
			rule.Attributes = make(map[string]string)
		}
		maps.Copy(rule.Attributes, u.Attributes)
		maps.DeleteFunc(rule.Attributes, func(_, value string) bool { return value == "" })
	}
	updateMedia(&rule.Media, &rule.MediaEncryption, u.Media, u.MediaEncryption) //nolint:staticcheck // deprecated, but backends still send it
	return rule, nil
}

// updateField applies an optional field of an update.
func updateField[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// updateMedia applies an update to the media settings of a trunk or rule. media.encryption overrides the deprecated
// media_encryption, so an update of the latter alone changes both.
func updateMedia(media **livekit.SIPMediaConfig, encryption *livekit.SIPMediaEncryption, newMedia *livekit.SIPMediaConfig, newEncryption *livekit.SIPMediaEncryption) {
	if newEncryption != nil {
		*encryption = *newEncryption
		if stored := *media; stored != nil && stored.Encryption != nil {
			stored.Encryption = newEncryption
		}
	}
	if newMedia != nil {
		*media = newMedia
	}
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
