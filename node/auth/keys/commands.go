package keys

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/node/auth"
	"maille/node/store"
	adminpb "maille/proto/admin"
	linkpb "maille/proto/link"
)

// Kinds of keys in the admin service.
const (
	apiKind        = "api"
	gossipKind     = "gossip"
	tokenKind      = "token"
	credentialKind = "credential"
)

// maxKeyID is the maximum length of a new API key's ID, in bytes. Every token contains the ID.
const maxKeyID = 64

// apiStates are the values of the JSON field "state".
var apiStates = [...]string{auth.Valid: "valid", auth.Closed: "withdrawn", auth.Ended: "ended"}

// Describe returns this node's keys, without their secrets.
func (k *Keyring) Describe() *adminpb.NodeKeys {
	set, gossip := k.current()
	out := &adminpb.NodeKeys{Node: k.cfg.Config.Name}
	configured := k.cfg.Config.Current().APIKeys()
	conflicts, all := set.Conflicts(configured), set.apiKeys(configured)
	for _, id := range slices.Sorted(maps.Keys(all)) {
		out.Keys = append(out.Keys, &adminpb.Key{
			Kind: apiKind, Id: id, State: apiStates[all[id].State],
			SinceMs: set.API[id].GetSinceMs(), Hash: APIHash(id, all[id].Secret), Conflict: conflicts[id],
			Scope: k.scopeName(id), Successor: all[id].Successor,
		})
	}
	for i, secret := range gossip {
		key := &adminpb.Key{Kind: gossipKind, Id: ID(secret), Hash: ID(secret), State: "valid"}
		if i > 0 {
			key.State = "old"
		}
		if slices.Equal(secret, set.Gossip.GetSecret()) {
			key.SinceMs = set.Gossip.SinceMs
		}
		out.Keys = append(out.Keys, key)
	}
	if t := set.Token; t != nil {
		out.Keys = append(out.Keys, &adminpb.Key{Kind: tokenKind, Id: ID(t.Secret), Hash: ID(t.Secret), State: "valid", SinceMs: t.SinceMs})
	}
	out.Keys = append(out.Keys, k.describeCredentials(set)...)
	return out
}

// Fingerprints returns hashes of the settings that must be identical on all nodes, computed from the keys currently in
// use. It also describes each configured key that a command has overridden.
func (k *Keyring) Fingerprints() (hashes map[string]string, conflicts []string) {
	set, gossip := k.current()
	c := *k.cfg.Config.Current()
	for id, conflict := range set.Conflicts(c.Keys) {
		conflicts = append(conflicts, id+" "+conflict)
	}
	slices.Sort(conflicts)
	c.Keys = set.Valid(c.Keys)
	if set.Gossip != nil {
		c.GossipKeys = gossip[:1]
	}
	return c.Fingerprints(), conflicts
}

// Agreed reports whether all running nodes have the same keys and have dropped the previous gossip key.
func (k *Keyring) Agreed() bool {
	set, gossip := k.current()
	return set.Agreed(k.cfg.Config.Name, k.cfg.Mesh.Members().Nodes) && (set.Gossip == nil || len(gossip) == 1 && slices.Equal(gossip[0], set.Gossip.Secret))
}

// Change adds, revokes or rotates a key. Without a quorum it fails with Unavailable. allNodes returns the keys of every
// node, and is called only when revoking an enrolment credential, or a key that this node does not know.
func (k *Keyring) Change(ctx context.Context, req *adminpb.ChangeKeyRequest, allNodes func() []*adminpb.NodeKeys) (*adminpb.ChangeKeyResponse, error) {
	for _, n := range k.cfg.Mesh.Members().Nodes {
		if n.Keys == 0 && n.State != view.Left {
			return nil, status.Errorf(codes.FailedPrecondition, "%s runs a version that only uses the keys in its node.yaml; upgrade it first", n.Name)
		}
	}
	return store.Transact(ctx, k.cfg.Store, func(tx *store.Tx) (*adminpb.ChangeKeyResponse, error) {
		if err := lockKeys(ctx, tx); err != nil {
			return nil, err
		}
		set, _ := k.apply()
		defer k.apply() // so that Describe and Agreed reflect the change when the command returns
		switch req.Action + " " + req.Kind {
		case "add api":
			return k.addAPIKey(ctx, tx, set, req.Id, req.Replaces)
		case "withdraw api":
			return k.revokeAPIKey(ctx, tx, set, req, allNodes)
		case "withdraw credential":
			return k.revokeCredential(ctx, tx, req, allNodes)
		case "rotate gossip":
			return k.rotate(ctx, tx)
		}
		return nil, status.Errorf(codes.InvalidArgument, "this version cannot %s keys of kind %s", req.Action, req.Kind)
	})
}

func (k *Keyring) addAPIKey(ctx context.Context, tx *store.Tx, set Set, id, replaces string) (*adminpb.ChangeKeyResponse, error) {
	if id == "" {
		id = "API" + rand.Text()[:12]
	}
	if len(id) > maxKeyID || strings.ContainsFunc(id, func(r rune) bool { return r <= ' ' || r > '~' || r == ':' || r == '/' }) {
		return nil, status.Errorf(codes.InvalidArgument, "an API key name consists of up to %d letters and digits; omit it to have one generated", maxKeyID)
	}
	key, known := set.apiKeys(k.cfg.Config.Current().APIKeys())[id]
	valid := known && key.State == auth.Valid
	if valid && replaces == "" {
		return nil, status.Errorf(codes.AlreadyExists, "%s is already valid; omit the name to create another key", id)
	}
	out := &adminpb.ChangeKeyResponse{Id: id, Restored: known && !valid, Scope: k.scopeName(id), Replaces: replaces}
	c := k.cfg.Config.Current()
	if err := c.CheckKeyName(id); err != nil && len(c.UnscopedKeys) > 0 {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	} else if err != nil {
		out.Warning = id + " belongs to no scope, so it can use the rooms of every app. For a confined key, choose a name that matches the keys of a scope:  maille keys add NAME"
	}
	// The successor is committed first, so that a failure cannot leave a valid key whose secret was never shown.
	if replaces != "" {
		old, err := set.replaced(*k.cfg.Config.Current(), replaces, id)
		if err == nil {
			err = k.commit(ctx, tx, API+replaces, old)
		}
		if err != nil {
			return nil, err
		}
	}
	if valid {
		return out, nil
	}
	if !known {
		out.Secret = rand.Text() + rand.Text()
		key.Secret = out.Secret
	}
	entry := &linkpb.APIKey{Secret: key.Secret, SinceMs: time.Now().UnixMilli(), Restored: known, Successor: &key.Successor}
	if err := k.commit(ctx, tx, API+id, entry); err != nil {
		return nil, err
	}
	return out, nil
}

func (k *Keyring) scopeName(id string) string {
	if scope := k.cfg.Config.Current().Scopes.OfKey(id); scope != nil {
		return scope.Name
	}
	return ""
}

func (k *Keyring) revokeAPIKey(ctx context.Context, tx *store.Tx, set Set, req *adminpb.ChangeKeyRequest, allNodes func() []*adminpb.NodeKeys) (*adminpb.ChangeKeyResponse, error) {
	id := req.Id
	others := set.apiKeys(k.cfg.Config.Current().APIKeys())
	key, known := others[id]
	delete(others, id)
	// The key may exist only in another node's configuration.
	known = known || slices.ContainsFunc(allNodes(), func(n *adminpb.NodeKeys) bool {
		return slices.ContainsFunc(n.Keys, func(k *adminpb.Key) bool { return k.Kind == apiKind && k.Id == id })
	})
	switch {
	case !known:
		return nil, status.Errorf(codes.InvalidArgument, "no API key %q; list the keys with:  maille keys list", id)
	case key.State == auth.Valid && !slices.ContainsFunc(slices.Collect(maps.Values(others)), func(k auth.APIKey) bool { return k.State == auth.Valid }):
		return nil, status.Errorf(codes.FailedPrecondition, "%s is the last API key, and no one could join without it; first create another one for your app:  maille keys add", id)
	}
	state := linkpb.APIKey_CLOSED
	if req.Now {
		state = linkpb.APIKey_ENDED
	}
	now, successor := time.Now(), key.Successor
	if key.State == auth.Valid && !slices.ContainsFunc(k.verifier.Lineage(successor), k.verifier.Has) {
		successor = set.presumedSuccessor(*k.cfg.Config.Current(), id, now)
	}
	if err := k.commit(ctx, tx, API+id, &linkpb.APIKey{Secret: key.Secret, State: state, SinceMs: now.UnixMilli(), Successor: &successor}); err != nil {
		return nil, err
	}
	k.apply()
	out := &adminpb.ChangeKeyResponse{Id: id, Scope: k.scopeName(id)}
	if lineage := k.verifier.Lineage(id); slices.ContainsFunc(lineage, k.verifier.Has) {
		out.Successor = lineage[slices.IndexFunc(lineage, k.verifier.Has)]
	} else if k.stallsWebhooks(id) {
		out.Warning = "webhooks were signed with " + id + ", and now wait for up to an hour. Name the key that the app uses instead:  maille keys add NEWKEY --replaces " + id
	}
	return out, nil
}

// stallsWebhooks reports whether a configured webhook was signed with the revoked key id and has no valid key left.
func (k *Keyring) stallsWebhooks(id string) bool {
	c, v := *k.cfg.Config.Current(), k.verifier
	stalled := func(urls []string, key string) bool {
		lineage := v.Lineage(key)
		return len(urls) > 0 && slices.Contains(lineage, id) && !slices.ContainsFunc(lineage, v.Has)
	}
	if scope := c.Scopes.OfKey(id); scope != nil {
		sibling := func(key string) bool { return c.Scopes.OfKey(key) == scope }
		if w := scope.Webhook; stalled(w.URLs, w.APIKey) || len(w.URLs) > 0 && !slices.ContainsFunc(v.ValidKeys(), sibling) {
			return true
		}
	}
	return stalled(c.Webhook.URLs, c.WebhookKey())
}

// rotate replaces the gossip key and then the token key. If a rotation is already in progress, rotate completes it
// instead of starting another, so that an operator can safely repeat the command.
func (k *Keyring) rotate(ctx context.Context, tx *store.Tx) (*adminpb.ChangeKeyResponse, error) {
	set, gossip := k.current()
	next, inProgress := set.Gossip, set.Gossip != nil && !k.Agreed()
	if !inProgress {
		next = &linkpb.MeshKey{Secret: newSecret(), Previous: gossip[0], SinceMs: time.Now().UnixMilli()}
		if err := k.commit(ctx, tx, Gossip, next); err != nil {
			return nil, err
		}
	}
	if !inProgress || set.Token.GetSinceMs() < next.SinceMs {
		if err := k.commit(ctx, tx, Token, &linkpb.MeshKey{Secret: newSecret(), Previous: set.Token.GetSecret(), SinceMs: time.Now().UnixMilli()}); err != nil {
			return nil, err
		}
	}
	return &adminpb.ChangeKeyResponse{Id: ID(next.Secret)}, nil
}
