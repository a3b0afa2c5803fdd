package placement

import (
	"fmt"

	"maille/placement/consensus"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// formatCommand returns the command that upgrades the cluster to the newest store format. It returns nil unless every
// Raft server has recently reported that it is ready. A server that is down blocks the upgrade, because it may come
// back running an older release, which would ignore the new commands.
func formatCommand(st *state.State, servers []consensus.Server, o observed) *meshpb.Command {
	if st.Format() >= state.Format || len(servers) == 0 {
		return nil
	}
	set := &meshpb.SetFormat{Format: state.Format}
	for _, server := range servers {
		r := o.nodeReports[server.Name]
		if r.readyFormat < state.Format || r.incarnation != server.Incarnation || o.now.Sub(r.at) > reportTTL {
			return nil
		}
		set.Importers = append(set.Importers, server.Name)
	}
	return &meshpb.Command{Body: &meshpb.Command_SetFormat{SetFormat: set}}
}

// checkFormat returns an error if a node's release is too old to apply the cluster's log. supported is the newest store
// format that the node supports; releases that support only format 1 report 0.
func checkFormat(st *state.State, supported uint32) error {
	if max(supported, 1) < st.Format() {
		return fmt.Errorf("its release is too old for store format %d; upgrade it", st.Format())
	}
	return nil
}
