package keys

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	"maille/node/auth"
	linkpb "maille/proto/link"
	meshpb "maille/proto/mesh"
)

// Names of the entries in the store. An API key's entry is named API followed by the key ID.
const (
	Prefix = "keys/"
	Gossip = Prefix + "gossip"
	Token  = Prefix + "token"
	API    = Prefix + "api/"
	// Revoked is followed by the ID of an enrolment credential. Its entry has no secret.
	Revoked = Prefix + "credential/"
)

const (
	// SecretLen is the length in bytes of the gossip key and the token signing key.
	SecretLen = 32
	// previousKeyGracePeriod is how long tokens signed with the previous key are still accepted. Connected clients
	// receive a new token immediately. The grace period covers clients that are disconnected during the rotation, whose
	// tokens are valid for 10 minutes.
	previousKeyGracePeriod = 15 * time.Minute
)

// Set holds the keys that were changed cluster-wide.
type Set struct {
	Gossip, Token *linkpb.MeshKey // nil if never changed
	API           map[string]*linkpb.APIKey
	Revoked       map[string]*linkpb.MeshKey // by credential ID; only SinceMs is set
	// Digest is a hash of the set, which nodes compare to check that they hold the same keys. It is never 0.
	Digest uint64
}

// Read decodes a Set from store entries, which must be sorted by name. It skips malformed entries.
func Read(entries []*meshpb.Entry) Set {
	s := Set{API: make(map[string]*linkpb.APIKey), Revoked: make(map[string]*linkpb.MeshKey)}
	h := fnv.New64a()
	for _, r := range entries {
		fmt.Fprintln(h, r.Key, r.Version, r.Node)
		if id, ok := strings.CutPrefix(r.Key, API); ok {
			if k := new(linkpb.APIKey); id != "" && proto.Unmarshal(r.Value, k) == nil {
				s.API[id] = k
			}
			continue
		}
		k := new(linkpb.MeshKey)
		err := proto.Unmarshal(r.Value, k)
		if id, ok := strings.CutPrefix(r.Key, Revoked); ok {
			s.Revoked[id] = k
		}
		if err != nil || len(k.Secret) != SecretLen {
			continue
		}
		switch r.Key {
		case Gossip:
			s.Gossip = k
		case Token:
			s.Token = k
		}
	}
	s.Digest = max(h.Sum64(), 1)
	return s
}

// ID returns an identifier for a secret that does not reveal the secret.
func ID(secret []byte) string { return hex.EncodeToString(hash(secret)) }

func hash(secret []byte) []byte {
	sum := sha256.Sum256(append([]byte("maille key "), secret...))
	return sum[:4]
}

// APIHash returns a fingerprint that lets nodes compare the secret of an API key without revealing it.
func APIHash(id, secret string) string { return ID([]byte(id + "\x00" + secret)) }

// GossipID returns the secret's ID as a number, for use in view.Node.GossipKey.
func GossipID(secret []byte) uint32 { return binary.BigEndian.Uint32(hash(secret)) }

// Agreed reports whether all running nodes hold the same keys as s.
func (s Set) Agreed(self string, nodes []view.Node) bool {
	return !slices.ContainsFunc(nodes, func(n view.Node) bool { return n.Name != self && n.State != view.Left && n.Keys != s.Digest })
}

// GossipKeys returns the gossip keyring, whose first key is used for encryption. using is the current keyring, which is
// empty while the node is starting.
func (s Set) GossipKeys(configured, using [][]byte, self string, nodes []view.Node) [][]byte {
	if s.Gossip == nil {
		return configured
	}
	key := s.Gossip.Secret
	if len(using) == 0 {
		// Other nodes may not know the new key yet, in which case they learn it over the cluster port.
		return keyring(key, append([][]byte{s.Gossip.Previous}, configured...))
	}
	if !s.Agreed(self, nodes) {
		if slices.ContainsFunc(using, func(k []byte) bool { return bytes.Equal(k, key) }) {
			return using
		}
		return append(slices.Clone(using), key)
	}
	for _, n := range nodes {
		if n.Name != self && n.State != view.Left && n.GossipKey != GossipID(key) || !bytes.Equal(using[0], key) {
			return keyring(key, using)
		}
	}
	return [][]byte{key}
}

// keyring returns key followed by others, without duplicates.
func keyring(key []byte, others [][]byte) [][]byte {
	out := [][]byte{key}
	for _, k := range others {
		if len(k) > 0 && !slices.ContainsFunc(out, func(o []byte) bool { return bytes.Equal(o, k) }) {
			out = append(out, k)
		}
	}
	return out
}

// Ring returns the keys used to sign and verify tokens. agreedOn is the ID of the key in Token that all nodes know, or
// empty if there is no such key.
func (s Set) Ring(configured map[string]string, agreedOn string, now time.Time) *auth.Ring {
	r := &auth.Ring{API: s.apiKeys(configured), Mesh: make(map[string][]byte)}
	if s.Token == nil {
		return r
	}
	r.Signer = ID(s.Token.Secret)
	r.Mesh[r.Signer] = s.Token.Secret
	if previous := s.Token.Previous; len(previous) > 0 && now.Before(time.UnixMilli(s.Token.SinceMs).Add(previousKeyGracePeriod)) {
		id := ID(previous)
		r.Mesh[id] = previous
		if id == agreedOn {
			r.Signer = id
		}
	}
	r.Agreed = r.Signer == agreedOn
	return r
}

func (s Set) apiKeys(configured map[string]string) map[string]auth.APIKey {
	out := auth.Valids(configured)
	for id, k := range s.API {
		secret := k.Secret
		if secret == "" {
			secret = configured[id]
		}
		state := auth.Valid
		switch k.State {
		case linkpb.APIKey_CLOSED:
			state = auth.Closed
		case linkpb.APIKey_ENDED:
			state = auth.Ended
		}
		key := auth.APIKey{Secret: secret, State: state, Successor: k.GetSuccessor()}
		if added(k) {
			key.Added = time.UnixMilli(k.SinceMs)
		}
		out[id] = key
	}
	return out
}

// Valid returns the secrets of the API keys that currently admit participants.
func (s Set) Valid(configured map[string]string) map[string]string {
	out := make(map[string]string)
	for id, k := range s.apiKeys(configured) {
		if k.State == auth.Valid && k.Secret != "" {
			out[id] = k.Secret
		}
	}
	return out
}

// Conflicts describes each configured API key that a command has overridden, by key ID.
func (s Set) Conflicts(configured map[string]string) map[string]string {
	out := make(map[string]string)
	for _, id := range slices.Sorted(maps.Keys(configured)) {
		switch k := s.API[id]; {
		case k == nil:
		case k.State != linkpb.APIKey_VALID:
			out[id] = "was revoked, but is still in node.yaml"
		case k.Secret != "" && k.Secret != configured[id]:
			out[id] = "has a different secret in node.yaml"
		}
	}
	return out
}
