package fallback

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"maille/mesh/view"
	"maille/node/clientaddr"
	"maille/node/cluster"
	"maille/node/quality/connevent"
	"maille/node/room/quirks"
	"maille/node/signal"
	"maille/node/store"
	meshpb "maille/proto/mesh"
)

// failuresKind has the ID CLIENT/NODE. An entry outlasts a user's retries. The quota allows for all participants of
// several large nodes.
var failuresKind = store.Kind{Name: "failed media connections", Prefix: "fallback/", MaxEntries: 50_000, MaxBytes: 8 << 20, Life: 10 * time.Minute}

const (
	// restartTimeout is how long a first join may go without a connectivity check. livekit-client gives up after 15 s, and
	// needs 3 s to join again.
	restartTimeout = 10 * time.Second
	// reportTimeout allows for a ping and a call with a 300 ms RTT and some lost packets.
	reportTimeout = 3 * time.Second
)

// clientOf identifies a client by its token, because a key that depended on its address would let it divert its
// neighbours. It is a digest, because the entries also reach nodes outside the room's regions.
func clientOf(j *signal.Join) string {
	sum := sha256.Sum256([]byte(j.Room + "\x00" + j.Identity))
	return hex.EncodeToString(sum[:16])
}

// Failed returns the nodes to which a client's media has recently failed to connect, oldest first.
func (s *Service) Failed(j *signal.Join) (nodes []string) {
	prefix := clientOf(j) + "/"
	rows := s.failures.List(prefix)
	slices.SortStableFunc(rows, func(a, b store.Row[*meshpb.MediaFailure]) int { return cmp.Compare(a.Value.AtMs, b.Value.AtMs) })
	for _, row := range rows {
		if row.Value.AtMs != 0 {
			nodes = append(nodes, strings.TrimPrefix(row.ID, prefix))
		}
	}
	return nodes
}

func (s *Service) share(j *signal.Join, f *meshpb.MediaFailure) {
	if err := s.failures.Share(clientOf(j)+"/"+s.self, f); err != nil {
		s.deps.Log.Debug("a client's next attempt may return to this node", "room", j.Room, "err", err) // status reports a full quota
	}
}

func (s *Service) stalled(e connevent.Event) {
	j := e.Join
	// A client that is merely slow gets its full timeout on the second node. A reconnecting one would wait for it anyway.
	first := len(s.Failed(j)) == 0 && !j.Reconnect && !j.Claims.Returning(e.At)
	s.share(j, &meshpb.MediaFailure{AtMs: s.deps.Cluster.Now().UnixMilli()})
	s.suspect(j)
	if first && quirks.RejoinsWhileConnecting(j.Client) {
		s.spawn(func() { s.restartJoin(e) })
	}
}

// restartJoin sends a client to another node before its application sees an error.
func (s *Service) restartJoin(e connevent.Event) {
	select {
	case <-s.ctx.Done():
		return
	case <-time.After(restartTimeout - time.Since(e.Started)):
	}
	alternative := func(n view.Node) bool {
		return n.Name != s.self && n.State == view.Serving && n.Load.Reach != view.Unreachable &&
			s.deps.Cluster.Health(n.Name).Linked() &&
			(len(e.Regions) == 0 || slices.Contains(e.Regions, n.Region))
	}
	if r := s.find(e.Join.Room); r != nil && slices.ContainsFunc(s.deps.Cluster.Members().Nodes, alternative) {
		r.Sessions.RestartJoin(e.Join.Identity, e.Sid)
	}
}

func (s *Service) connected(e connevent.Event) {
	s.reached()
	for _, node := range s.Failed(e.Join) {
		if node == s.self {
			s.share(e.Join, new(meshpb.MediaFailure))
			continue
		}
		report := &meshpb.FallbackReport{Client: clientOf(e.Join), Network: clientaddr.Network(e.Path.Remote).String()}
		s.spawn(func() {
			ctx, cancel := context.WithTimeout(s.ctx, reportTimeout)
			defer cancel()
			_, _ = reportMethod.Call(ctx, s.deps.Cluster, node, cluster.Scope{}, report) // the next client's report replaces a lost one
		})
	}
}
