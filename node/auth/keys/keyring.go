package keys

import (
	"context"
	"crypto/rand"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/mesh"
	"maille/mesh/identity"
	"maille/mesh/view"
	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/store"
	adminpb "maille/proto/admin"
	linkpb "maille/proto/link"
	"maille/proto/meshrpc"
	"maille/relay/fault"
)

const (
	// expiryInterval is how often a node checks whether the previous token key's grace period has ended.
	expiryInterval = time.Minute
	// tokenKeyInterval is how often a node checks whether it can create the first token key. Creating it requires a
	// Raft leader, and the node has to poll because an election triggers neither a key change nor a gossip change.
	tokenKeyInterval = 250 * time.Millisecond
)

// The quota of keysKind allows for one new API key per day for 25 years. Revoked keys are never deleted.
var keysKind = store.Kind{Name: "keys", Prefix: Prefix, MaxEntries: 10_000, MaxBytes: 4 << 20, Operator: true, Life: store.Forever}

// Config configures a Keyring.
type Config struct {
	Config   config.Config
	Mesh     *cluster.Mesh
	Store    *store.Store
	Identity *identity.Identity
	Net      mesh.Net
	Faults   *fault.Monitor
	Log      *slog.Logger
}

// Keyring keeps a node's token verifier and gossip supplied with the current keys.
type Keyring struct {
	cfg      Config
	verifier *auth.Verifier
	// table holds linkpb.APIKey and linkpb.MeshKey values, as the unknown fields of an empty message.
	table    *store.Table[*emptypb.Empty]
	onChange []func()
	wake     chan struct{}   // capacity 1; signals a change of keys or gossip members
	ctx      context.Context // canceled by Close
	cancel   context.CancelFunc
	wg       sync.WaitGroup

	mu     sync.Mutex // guards the fields below
	set    Set
	ring   *auth.Ring
	gossip [][]byte
	// agreedOn is the ID of the token key that all nodes know.
	agreedOn string
}

// NewKeyring loads the keys with which a node starts, and registers the Keys service.
func NewKeyring(cfg Config) *Keyring {
	c := cfg.Config
	k := &Keyring{
		cfg: cfg, verifier: &auth.Verifier{Keys: c.APIKeys(), Log: cfg.Log, Now: cfg.Mesh.Cluster().AgreedNow},
		wake:  make(chan struct{}, 1),
		table: store.NewTable[*emptypb.Empty](cfg.Store, keysKind, nil),
	}
	k.ctx, k.cancel = context.WithCancel(context.Background())
	k.table.Watch(func(string) { k.notify() })
	cfg.Mesh.OnMembers(k.notify)
	meshrpc.RegisterKeysServer(cfg.Mesh, &exchangeServer{table: k.table})
	k.load()
	return k
}

// load reads the keys from the store without consulting the other nodes.
func (k *Keyring) load() {
	c := *k.cfg.Config.Current()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.set = k.read()
	k.cfg.Mesh.RevokeCredentials(k.set.revokedCredentials())
	k.gossip = k.set.GossipKeys(c.GossipKeys, nil, c.Name, nil)
	k.ring = k.set.Ring(c.APIKeys(), "", time.Now())
	k.verifier.Use(k.ring)
}

func (k *Keyring) read() Set {
	set := Read(k.table.Entries())
	set.fillSuccessors(*k.cfg.Config.Current())
	return set
}

// Verifier returns the verifier that signs and verifies tokens with the current keys.
func (k *Keyring) Verifier() *auth.Verifier { return k.verifier }

// InitialGossipKeys returns the keys for Mesh.Start. It reads the store again, because parts that were built after the
// Keyring may have added to it.
func (k *Keyring) InitialGossipKeys() cluster.GossipKeys {
	k.load()
	set, gossip := k.current()
	return cluster.GossipKeys{Keyring: gossip, Digest: set.Digest, ID: GossipID(gossip[0]), Mismatch: k.exchange}
}

// GossipKeys returns the gossip keyring in use. Its first key encrypts.
func (k *Keyring) GossipKeys() [][]byte {
	_, gossip := k.current()
	return slices.Clone(gossip)
}

// OnChange registers fn to be called after the token keys have changed. Call it before Start. fn must not block.
func (k *Keyring) OnChange(fn func()) { k.onChange = append(k.onChange, fn) }

// Start applies key changes in the background until Close is called.
func (k *Keyring) Start() {
	k.cfg.Config.OnReload(func() { k.apply() })
	k.cfg.Faults.Loop(k.ctx, &k.wg, "keys", k.follow)
}

// Problems reports the keys and presets that the scopes leave unrestricted.
func (k *Keyring) Problems() (out []*adminpb.Problem) {
	for _, warning := range k.cfg.Config.Current().ScopeWarnings(k.verifier.ValidKeys()) {
		text, next, _ := strings.Cut(warning, "; ")
		out = append(out, &adminpb.Problem{Text: text, Next: next})
	}
	return out
}

// Close waits for the Keyring's goroutine.
func (k *Keyring) Close() error {
	k.cancel()
	k.wg.Wait()
	return nil
}

func (k *Keyring) notify() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

func (k *Keyring) follow() {
	for {
		interval := expiryInterval
		if set, agreed := k.apply(); set.Token == nil {
			interval = tokenKeyInterval
			if agreed && k.cfg.Mesh.IsLeader() {
				k.createTokenKey()
			}
		}
		select {
		case <-k.ctx.Done():
			return
		case <-k.wake:
		case <-time.After(interval):
		}
	}
}

func (k *Keyring) createTokenKey() {
	_, err := store.Transact(k.ctx, k.cfg.Store, func(tx *store.Tx) (any, error) {
		if err := lockKeys(k.ctx, tx); err != nil || k.read().Token != nil {
			return nil, err
		}
		return nil, k.commit(k.ctx, tx, Token, &linkpb.MeshKey{Secret: newSecret(), SinceMs: time.Now().UnixMilli()})
	})
	if err != nil {
		k.cfg.Log.Debug("token key not created yet", "err", err)
	}
}

// apply activates the keys that are in the store. It returns them, and reports whether all running nodes have the same
// keys.
func (k *Keyring) apply() (set Set, agreed bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	c, nodes := *k.cfg.Config.Current(), k.cfg.Mesh.Members().Nodes
	set = k.read()
	k.cfg.Mesh.RevokeCredentials(set.revokedCredentials())
	agreed = set.Agreed(c.Name, nodes)
	if agreed && set.Token != nil {
		k.agreedOn = ID(set.Token.Secret)
	}
	ring := set.Ring(c.APIKeys(), k.agreedOn, time.Now())
	if !reflect.DeepEqual(ring, k.ring) {
		k.ring = ring
		k.verifier.Use(ring)
		for _, fn := range k.onChange {
			fn()
		}
	}
	g := k.cfg.Mesh.Gossip()
	gossip := set.GossipKeys(c.GossipKeys, k.gossip, c.Name, nodes)
	if !slices.EqualFunc(gossip, k.gossip, slices.Equal) {
		if err := g.SetKeys(gossip); err != nil {
			k.cfg.Log.Error("failed to change the gossip keys", "err", err)
			return set, false
		}
		k.cfg.Log.Info("gossip keys changed", "encrypts", ID(gossip[0]), "known", len(gossip))
	}
	k.set, k.gossip = set, gossip
	if err := g.Update(func(n *view.Node) { n.Keys, n.GossipKey = set.Digest, GossipID(gossip[0]) }); err != nil {
		k.cfg.Log.Error("failed to advertise this node's keys", "err", err)
	}
	return set, agreed
}

// current returns the keys in use.
func (k *Keyring) current() (set Set, gossip [][]byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.set, k.gossip
}

// lockKeys locks all keys together, because a change depends on the others: the last valid key cannot be revoked.
func lockKeys(ctx context.Context, tx *store.Tx) error { return tx.Lock(ctx, "keys", "") }

// commit writes the entry with the given name through Raft. It can take seconds, so the caller must not hold mu.
func (k *Keyring) commit(ctx context.Context, tx *store.Tx, name string, key proto.Message) error {
	b, err := proto.Marshal(key)
	if err != nil {
		return err
	}
	value := new(emptypb.Empty)
	value.ProtoReflect().SetUnknown(b)
	return k.table.CommitIn(ctx, tx, name[len(Prefix):], value)
}

func newSecret() []byte {
	b := make([]byte, SecretLen)
	_, _ = rand.Read(b) // never fails
	return b
}
