package admin

import (
	"context"
	"slices"
	"strings"

	"maille/node/auth/keys"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// Keys lists the keys of each node, without their secrets.
func (s *Service) Keys(ctx context.Context, req *adminpb.KeysRequest) (*adminpb.KeysResponse, error) {
	if req.LocalOnly {
		return &adminpb.KeysResponse{Nodes: []*adminpb.NodeKeys{s.cfg.Keyring.Describe()}}, nil
	}
	agreed := s.cfg.Keyring.Agreed() // read first, so that the key list is no older than this flag
	return &adminpb.KeysResponse{Agreed: agreed, Nodes: s.allKeys(ctx)}, nil
}

func (s *Service) allKeys(ctx context.Context) []*adminpb.NodeKeys {
	out := []*adminpb.NodeKeys{s.cfg.Keyring.Describe()}
	running, stopped := s.others()
	askAll(ctx, s, running, func(ctx context.Context, c meshrpc.AdminClient, _ string) (*adminpb.KeysResponse, error) {
		return c.Keys(ctx, &adminpb.KeysRequest{LocalOnly: true})
	}, func(node string, res *adminpb.KeysResponse, err error) {
		reported := &adminpb.NodeKeys{Node: node, Missing: missingReason(err)}
		if len(res.GetNodes()) == 1 {
			reported.Keys = res.Nodes[0].Keys
		}
		out = append(out, reported)
	})
	for _, node := range stopped {
		out = append(out, &adminpb.NodeKeys{Node: node, Missing: notRunning})
	}
	slices.SortFunc(out, func(a, b *adminpb.NodeKeys) int { return strings.Compare(a.Node, b.Node) })
	return out
}

// ChangeKey adds, revokes or rotates a key.
func (s *Service) ChangeKey(ctx context.Context, req *adminpb.ChangeKeyRequest) (*adminpb.ChangeKeyResponse, error) {
	return s.cfg.Keyring.Change(ctx, req, func() []*adminpb.NodeKeys { return s.allKeys(ctx) })
}

// weakKeys is Config.WeakKeys without the keys that a command has revoked or given another secret.
func (s *Service) weakKeys() (example, short []string) {
	inUse := s.cfg.Keyring.Describe().Keys
	replaced := func(id string) bool {
		hash := keys.APIHash(id, s.cfg.Config.Current().Keys[id])
		return !slices.ContainsFunc(inUse, func(k *adminpb.Key) bool { return k.Id == id && k.State == "valid" && k.Hash == hash })
	}
	example, short = s.cfg.Config.Current().WeakKeys()
	return slices.DeleteFunc(example, replaced), slices.DeleteFunc(short, replaced)
}
