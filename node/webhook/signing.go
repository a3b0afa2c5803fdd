package webhook

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"maille/node/auth"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

// maxSigners limits the keys that one attempt tries, each with a request of its own. A rotation needs two.
const maxSigners = 4

// keysOf returns the valid API keys that belong to a scope, or to no scope if it is nil.
func keysOf(scope *config.Scope, scopes config.Scopes, keys *auth.Verifier) []string {
	return slices.DeleteFunc(keys.ValidKeys(), func(key string) bool { return scopes.OfKey(key) != scope })
}

// signers returns the valid keys of the application behind a target: the target's key and its successors or, if the
// target names no key, the keys of its scope.
func (s *Service) signers(r *routes, to endpoint) []string {
	if to.key == "" {
		return keysOf(to.scope, r.scopes, s.keys)
	}
	scope := r.scopes.OfKey(to.key)
	return slices.DeleteFunc(s.keys.Lineage(to.key), func(key string) bool { return !s.keys.Has(key) || r.scopes.OfKey(key) != scope })
}

// rotating reports whether a target that rejects a signature now may accept one later without a restart. That is so if
// its key has a successor, or if a new key may be about to become the successor.
func (s *Service) rotating(r *routes, to endpoint) bool {
	return to.key == "" || len(s.keys.Lineage(to.key)) > 1 || slices.ContainsFunc(keysOf(r.scopes.OfKey(to.key), r.scopes, s.keys), s.keys.IsNew)
}

// acceptedKeys remembers the key that each configured target last accepted, so that only the first event after the
// target has changed its key needs a second request. The zero value is ready to use.
type acceptedKeys struct{ byTarget sync.Map }

func (a *acceptedKeys) note(e *Event, key string) {
	if e.Url == "" { // the number of other targets is unbounded
		a.byTarget.Store(e.Target, key)
	}
}

// next returns the signer to try next for an event, or "" if none is left.
func (a *acceptedKeys) next(e *Event, signers, tried []string) string {
	signers = slices.DeleteFunc(signers, func(key string) bool { return slices.Contains(tried, key) })
	if len(signers) == 0 || len(tried) >= maxSigners {
		return ""
	}
	last, _ := a.byTarget.Load(e.Target)
	return signers[max(slices.IndexFunc(signers, func(key string) bool { return key == last }), 0)]
}

// unsigned explains why the events of a target without signers wait, and what to do about it.
func unsigned(to endpoint) (text, next string) {
	if to.key == "" {
		return fmt.Sprintf("webhooks wait for up to an hour, because the scope %s has no valid API key to sign them", to.scope.Name),
			"add a key whose name matches the scope's keys:  maille keys add NAME"
	}
	return fmt.Sprintf("webhooks wait for up to an hour, because the API key %s that signs them is revoked or unknown", to.key),
		"name the key that the app uses instead:  maille keys add NEWKEY --replaces " + to.key
}

// problems reports the configured targets whose events cannot be signed.
func (s *Service) problems() (out []*adminpb.Problem) {
	found := make(map[string]string)
	r := s.routes.Load()
	for _, to := range r.endpoints {
		if len(s.signers(r, to)) == 0 {
			text, next := unsigned(to)
			found[text] = next
		}
	}
	for _, text := range slices.Sorted(maps.Keys(found)) {
		out = append(out, &adminpb.Problem{Urgent: true, Text: text, Next: found[text]})
	}
	return out
}
