package cluster

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"maille/mesh/filesystem"
	"maille/placement/consensus"
)

// peersFile is the file in data_dir that holds the gossip addresses of the other nodes, by name. With it, a restarted
// node finds the cluster even if it has no seeds or they are gone.
const peersFile = "peers.json"

// RememberedPeers returns the gossip addresses that the node with the given data directory last knew, by node name.
func RememberedPeers(dir string) (peers map[string]string) {
	b, err := os.ReadFile(filepath.Join(dir, peersFile))
	if err != nil || json.Unmarshal(b, &peers) != nil {
		return nil // the seeds remain
	}
	return peers
}

// rememberPeers keeps peersFile up to date. It has its own goroutine, so that a slow disk does not delay gossip.
func (m *Mesh) rememberPeers(saved map[string]string) {
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-m.peersChanged:
		}
		next := peersToRemember(saved, m.gossip.Addrs(), m.raft.Servers())
		if maps.Equal(next, saved) {
			continue
		}
		if err := writePeers(m.cfg.Config.DataDir, next); err != nil {
			m.log.Debug("the addresses of the other nodes were not saved", "err", err) // telemetry reports a failing disk
			continue
		}
		saved = next
	}
}

// peersToRemember returns the live nodes, and the saved nodes that Raft has not removed. A store without servers is new,
// and says nothing about who was removed.
func peersToRemember(saved, live map[string]string, servers []consensus.Server) map[string]string {
	out := make(map[string]string)
	for name, addr := range saved {
		if len(servers) == 0 || slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.Name == name }) {
			out[name] = addr
		}
	}
	maps.Copy(out, live)
	return out
}

func writePeers(dir string, peers map[string]string) error {
	b, err := json.Marshal(peers)
	if err != nil {
		return err
	}
	return filesystem.WriteFile(filepath.Join(dir, peersFile), append(b, '\n'), 0o600)
}
