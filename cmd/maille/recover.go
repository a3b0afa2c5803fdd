package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"maille/mesh"
	"maille/mesh/rpc"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/standalone"
	"maille/placement/consensus"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
	"maille/relay/fault"
)

// peerStatusTimeout limits the wait for the other nodes to respond before a stopped node is made the only voter.
const peerStatusTimeout = 3 * time.Second

// checkRecoveryNeeded returns an error if a stopped node's cluster does not need recovery, that is, if the cluster has
// a leader or will elect one when the node starts. others holds the responses of the running nodes.
func checkRecoveryNeeded(cfg config.Config, file string, servers []consensus.Server, others []*meshpb.StatusResponse) error {
	voter := func(name string) bool {
		return slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.Voter && s.Name == name })
	}
	voters, intact := 0, 0
	for _, s := range servers {
		if s.Voter {
			voters++
		}
	}
	if voter(cfg.Name) {
		intact++
	}
	for _, o := range others {
		if o.Leader != "" && o.Leader != cfg.Name {
			return fmt.Errorf("no recovery is needed: the cluster is running and %s is its leader. Start %s and it will catch up:  %s", o.Leader, cfg.Name, startCommand(file))
		}
		if o.Initialised && voter(o.Node) {
			intact++
		}
	}
	if len(others) > 0 && intact > voters/2 {
		return fmt.Errorf("no recovery is needed: %d of %d voters still have their disks, including %s. Start %s:  %s", intact, voters, others[0].Node, cfg.Name, startCommand(file))
	}
	return nil
}

// queryPeers fetches the status of the other servers in a stopped node's cluster. Raft stores no addresses, so every
// server name is tried at every seed and remembered address.
func queryPeers(ctx context.Context, cfg config.Config, servers []consensus.Server) (out []*meshpb.StatusResponse) {
	id, _, err := standalone.LoadIdentity(cfg)
	if err != nil {
		return nil // no node would respond without a certificate
	}
	ctx, cancel := context.WithTimeout(ctx, peerStatusTimeout)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex // guards out
	for _, seed := range slices.AppendSeq(slices.Clone(cfg.Seeds), maps.Values(cluster.RememberedPeers(cfg.DataDir))) {
		addr, err := cfg.Ports.ClusterAt(seed)
		if err != nil {
			continue
		}
		for _, s := range servers {
			if s.Name == cfg.Name {
				continue
			}
			fault.Critical(&wg, func() {
				pool := rpc.Pool{Net: mesh.OS, Identity: id}
				defer pool.Close()
				conn, err := pool.Conn(s.Name, addr)
				if err != nil {
					return
				}
				answer, err := meshrpc.NewPlacementClient(conn).Status(ctx, &meshpb.StatusRequest{})
				if err != nil {
					return
				}
				mu.Lock()
				defer mu.Unlock()
				if !slices.ContainsFunc(out, func(o *meshpb.StatusResponse) bool { return o.Node == answer.Node }) {
					out = append(out, answer)
				}
			})
		}
	}
	wg.Wait()
	return out
}
