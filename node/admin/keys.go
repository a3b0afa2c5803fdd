package admin

import (
	"context"
	"slices"
	"strings"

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
		keys := &adminpb.NodeKeys{Node: node, Missing: missingReason(err)}
		if len(res.GetNodes()) == 1 {
			keys.Keys = res.Nodes[0].Keys
		}
		out = append(out, keys)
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
