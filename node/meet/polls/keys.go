package polls

import (
	"bytes"
	"context"
	"crypto/ecdh"
	"crypto/hpke"
	"encoding/hex"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/mesh/filesystem"
	"maille/node/cluster"
	"maille/node/meet/webapi"
	"maille/node/util/pause"
	meetpb "maille/proto/meet"
)

const (
	holdKeyMethod  cluster.Method[*meetpb.BallotKey, *emptypb.Empty]    = "HoldBallotKey"
	fetchKeyMethod cluster.Method[*meetpb.BallotKey, *meetpb.BallotKey] = "FetchBallotKey"
)

const (
	// keyDir is in the data directory, but in no snapshot.
	keyDir = "ballot-keys"
	// discardInterval is how long a key can outlast its count.
	discardInterval = 2 * time.Second
	// unusedKeyLife is how long a key may wait for its vote to open.
	unusedKeyLife = time.Minute
	// publicKeySize is that of X25519, in bytes.
	publicKeySize = 32
)

var (
	kem, kdf, aead = hpke.DHKEM(ecdh.X25519()), hpke.HKDFSHA256(), hpke.AES128GCM()

	errKeyNotStored = webapi.Fail(http.StatusServiceUnavailable, "unavailable",
		"too few nodes could store the key of this secret vote; retry")
	errKeyMissing = webapi.Fail(http.StatusServiceUnavailable, "count_delayed",
		"the vote is closed, and will be counted when a node that has its key returns")
)

// seal encrypts a ballot. The result has the same size for every choice.
func seal(publicKey []byte, receipt string, choice uint32) ([]byte, error) {
	key, err := kem.NewPublicKey(publicKey)
	if err != nil {
		return nil, err
	}
	return hpke.Seal(key, kdf, aead, nil, append([]byte(receipt), byte(choice)))
}

func unseal(k *meetpb.BallotKey, sealed []byte) (*meetpb.Receipt, error) {
	key, err := kem.NewPrivateKey(k.PrivateKey)
	if err != nil {
		return nil, err
	}
	b, err := hpke.Open(key, kdf, aead, nil, sealed)
	if err != nil {
		return nil, err
	}
	return &meetpb.Receipt{Code: string(b[:receiptSize]), Choice: uint32(b[receiptSize])}, nil
}

// keyring keeps the private keys of running secret votes in files, so that they survive a restart of all nodes. Raft
// cannot replicate them: a snapshot would then open the ballots beside it.
type keyring struct {
	api     *webapi.Router
	cluster *cluster.Cluster
	dir     string
	// empty is true while the directory is known to have no key.
	empty atomic.Bool
}

func openKeyring(rt *webapi.Router, c *cluster.Cluster, dataDir string) *keyring {
	k := &keyring{api: rt, cluster: c, dir: filepath.Join(dataDir, keyDir)}
	holdKeyMethod.Serve(c, k.hold)
	fetchKeyMethod.Serve(c, func(
		_ context.Context, _ cluster.Scope, q *meetpb.BallotKey,
	) (*meetpb.BallotKey, error) {
		return readKey(k.pathOf(q.PublicKey))
	})
	return k
}

func (k *keyring) pathOf(publicKey []byte) string {
	return filepath.Join(k.dir, hex.EncodeToString(publicKey[:min(len(publicKey), publicKeySize)]))
}

func (k *keyring) hold(_ context.Context, _ cluster.Scope, key *meetpb.BallotKey) (*emptypb.Empty, error) {
	b, err := proto.Marshal(key)
	if err != nil || len(key.PublicKey) != publicKeySize {
		return nil, status.Error(codes.InvalidArgument, "not the key of a secret vote")
	}
	if err := os.MkdirAll(k.dir, 0o700); err != nil {
		return nil, err
	}
	defer k.empty.Store(false)
	return new(emptypb.Empty), filesystem.WriteFile(k.pathOf(key.PublicKey), b, 0o600)
}

func readKey(path string) (*meetpb.BallotKey, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	key := new(meetpb.BallotKey)
	return key, proto.Unmarshal(b, key)
}

// generate returns a new public key, once most of the live nodes have stored its private key.
func (k *keyring) generate(ctx context.Context, poll string) ([]byte, error) {
	private, err := kem.GenerateKey()
	if err != nil {
		return nil, err
	}
	key := &meetpb.BallotKey{Poll: poll, PublicKey: private.PublicKey().Bytes(), CreatedMs: k.api.Now().UnixMilli()}
	key.PrivateKey, err = private.Bytes()
	if err != nil {
		return nil, err
	}
	c := k.cluster
	var holders atomic.Int32
	k.api.AskNodes(ctx, func(ctx context.Context, node string) {
		if _, err := holdKeyMethod.Call(ctx, c, node, cluster.Scope{}, key); err == nil {
			holders.Add(1)
		}
	})
	alive := slices.DeleteFunc(c.Nodes(), func(node string) bool { return !c.Health(node).Alive() })
	if 2*int(holders.Load()) <= len(alive) {
		return nil, errKeyNotStored
	}
	return key.PublicKey, nil
}

// fetch returns a key from this node, or from any other.
func (k *keyring) fetch(ctx context.Context, publicKey []byte) (*meetpb.BallotKey, error) {
	if key, err := readKey(k.pathOf(publicKey)); err == nil {
		return key, nil
	}
	var found atomic.Pointer[meetpb.BallotKey]
	k.api.AskNodes(ctx, func(ctx context.Context, node string) {
		q := &meetpb.BallotKey{PublicKey: publicKey}
		if key, err := fetchKeyMethod.Call(ctx, k.cluster, node, cluster.Scope{}, q); err == nil {
			found.Store(key)
		}
	})
	if found.Load() == nil {
		return nil, errKeyMissing
	}
	return found.Load(), nil
}

// discardKeys deletes this node's keys as soon as their votes are counted, until ctx is done.
func (s *Service) discardKeys(ctx context.Context) {
	for pause.For(ctx, discardInterval) {
		if s.keys.empty.Swap(true) {
			continue
		}
		files, err := os.ReadDir(s.keys.dir)
		if len(files) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.keys.empty.Store(false)
		}
		for _, file := range files {
			path := filepath.Join(s.keys.dir, file.Name())
			if key, err := readKey(path); err == nil && s.spent(key) {
				s.removeKey(path)
			}
		}
	}
}

func (s *Service) removeKey(path string) {
	if err := os.Remove(path); err != nil {
		s.opts.Log.Error("the key of a counted secret vote still opens its ballots; delete the file", "err", err)
	}
}

// spent reports whether a key's vote was counted or deleted, or never opened with it.
func (s *Service) spent(key *meetpb.BallotKey) bool {
	pollOf := func() *meetpb.Poll {
		p, _ := s.polls.Get(key.Poll)
		if !bytes.Equal(p.GetPublicKey(), key.PublicKey) {
			return nil
		}
		return p
	}
	if p := pollOf(); p != nil {
		return p.State == meetpb.Poll_CLOSED
	}
	old := s.api.Now().Sub(time.UnixMilli(key.CreatedMs)) > unusedKeyLife
	return old && s.opts.Quorum() && s.api.CatchUp() && s.opts.Store.Replayed() && pollOf() == nil
}
