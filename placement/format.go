package placement

import (
	"fmt"

	"maille/placement/consensus"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// formatCommand returns the command that moves the cluster to the newest store format, or nil unless every Raft server
// has just reported that it is ready. A server that is down holds the cluster back, because it may return with an older
// release, which would skip the new commands.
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

// checkFormat returns an error if a node's release cannot apply the cluster's log. Releases of format 1 report 0.
func checkFormat(st *state.State, supported uint32) error {
	if max(supported, 1) < st.Format() {
		return fmt.Errorf("its release is too old for store format %d; upgrade it", st.Format())
	}
	return nil
}
