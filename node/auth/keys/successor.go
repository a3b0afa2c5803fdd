package keys

import (
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	linkpb "maille/proto/link"
)

// added reports whether an entry is that of a valid key which `maille keys add` created.
func added(k *linkpb.APIKey) bool {
	return k != nil && k.State == linkpb.APIKey_VALID && k.Secret != "" && k.SinceMs > 0 && !k.Restored
}

// replaced returns the entry of the key old with next as its successor. Errors are gRPC status errors.
func (s Set) replaced(c config.Config, old, next string) (*linkpb.APIKey, error) {
	switch _, known := s.apiKeys(c.APIKeys())[old]; {
	case !known:
		return nil, status.Errorf(codes.InvalidArgument, "no API key %q; list the keys with:  maille keys list", old)
	case old == next:
		return nil, status.Errorf(codes.InvalidArgument, "%s cannot replace itself; omit the name to create a new key", old)
	case c.Scopes.OfKey(old) != c.Scopes.OfKey(next):
		return nil, status.Errorf(codes.InvalidArgument,
			"%s and %s are not in the same scope; choose a name that matches the same entry of scopes:  maille keys add NAME --replaces %s", next, old, old)
	}
	entry := new(linkpb.APIKey)
	proto.Merge(entry, s.API[old])
	entry.Successor = &next
	return entry, nil
}

// presumedSuccessor returns the key that replaces old if it is revoked at the given time and the operator has named no
// successor. It recognizes the sequence `maille keys add`, `maille keys withdraw`: the successor was added to the same
// scope after old, replaces no other key, and is either recent or the only key left. Unless exactly one key qualifies,
// the result is empty, because a guess could pick the key of another application.
func (s Set) presumedSuccessor(c config.Config, old string, at time.Time) string {
	all := s.apiKeys(c.APIKeys())
	var valid, candidates []string
	taken := make(map[string]bool)
	for id, k := range all {
		if id == old {
			continue
		}
		taken[k.Successor] = true
		if k.State == auth.Valid && c.Scopes.OfKey(id) == c.Scopes.OfKey(old) {
			valid = append(valid, id)
		}
	}
	for _, id := range valid {
		since := all[id].Added
		recent := !since.After(at) && at.Sub(since) < auth.RotationWindow
		if since.After(all[old].Added) && !taken[id] && (recent || len(valid) == 1) {
			candidates = append(candidates, id)
		}
	}
	if len(candidates) != 1 {
		return ""
	}
	return candidates[0]
}

// fillSuccessors presumes the successors of the keys that a release before v0.3.0 revoked, so that an upgrade does not
// stall the webhooks of a cluster that has already rotated its key.
func (s Set) fillSuccessors(c config.Config) {
	presumed := make(map[string]string) // applied afterwards, so that the order of the keys does not matter
	for id, k := range s.API {
		if k.State != linkpb.APIKey_VALID && k.Successor == nil {
			presumed[id] = s.presumedSuccessor(c, id, time.UnixMilli(k.SinceMs))
		}
	}
	for id, successor := range presumed {
		s.API[id].Successor = &successor
	}
}
