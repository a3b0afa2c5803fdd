package keys

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"maille/mesh/rpc"
	"maille/node/store"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// exchangeTimeout limits a key exchange, which consists of two TLS handshakes and one RPC.
const exchangeTimeout = 3 * time.Second

// exchange exchanges keys with a node that uses a different gossip key, which happens when one of the two was down
// during a rotation. The nodes authenticate each other with their certificates.
func (k *Keyring) exchange(gossipAddr string) {
	ctx, cancel := context.WithTimeout(k.ctx, exchangeTimeout)
	defer cancel()
	if err := k.exchangeWith(ctx, gossipAddr); err != nil {
		k.cfg.Log.Debug("keys not exchanged", "gossip_addr", gossipAddr, "err", err)
	}
}

func (k *Keyring) exchangeWith(ctx context.Context, gossipAddr string) error {
	addr, err := k.cfg.Config.Ports.ClusterAt(gossipAddr)
	if err != nil {
		return err
	}
	name, err := rpc.NameAt(ctx, k.cfg.Net, addr)
	if err != nil {
		return err
	}
	pool := &rpc.Pool{Net: k.cfg.Net, Identity: k.cfg.Identity}
	defer pool.Close()
	cc, err := pool.Conn(name, addr)
	if err != nil {
		return err
	}
	theirs, err := meshrpc.NewKeysClient(cc).Exchange(ctx, &meshpb.Entries{Entries: k.table.Entries()})
	k.table.Merge(theirs.GetEntries())
	return err
}

type exchangeServer struct {
	meshrpc.UnimplementedKeysServer
	table *store.Table[*emptypb.Empty]
}

func (s *exchangeServer) Exchange(_ context.Context, theirs *meshpb.Entries) (*meshpb.Entries, error) {
	s.table.Merge(theirs.Entries)
	return &meshpb.Entries{Entries: s.table.Entries()}, nil
}
