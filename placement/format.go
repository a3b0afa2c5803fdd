package placement

import (
	"context"
	"errors"
	"slices"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// An empty Raft state has store format 1, because the logs of all releases start from it. The first command of a new
// cluster therefore sets the format. The same command migrates a cluster that has really used format 1.

// formatCommand returns the command that sets the current store format. Every server is an importer, even if it is
// down, because its shared.db may have entries that no other has.
func formatCommand(servers []*meshpb.Server) *meshpb.Command {
	set := &meshpb.SetFormat{Format: state.Format}
	for _, server := range servers {
		set.Importers = append(set.Importers, server.GetNode())
	}
	return &meshpb.Command{Body: &meshpb.Command_SetFormat{SetFormat: set}}
}

// importerCommands returns the commands that end the imports of former servers that never got a node record, and for which
// no ForgetNode follows. No tombstone expires while an import is open.
func importerCommands(st *state.State, servers []string) (out []*meshpb.Command) {
	for _, node := range st.Importers() {
		if st.Node(node) == nil && !slices.Contains(servers, node) {
			done := &meshpb.WriteEntries{Importer: node, ImportDone: true}
			out = append(out, &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: done}})
		}
	}
	return out
}

func (s *Service) hasFormat() bool { return s.log.State().Format() >= state.Format }

// setFormat must precede every command that the leader proposes.
func (s *Service) setFormat(ctx context.Context) error {
	if s.hasFormat() {
		return nil
	}
	if err := s.log.Settle(ctx); err != nil || s.hasFormat() {
		return err
	}
	_, err := s.log.Apply(ctx, formatCommand(s.servers()))
	return err
}

// requestFormat makes another leader set the format. v1.4.0 would wait for every member and for a rollback window, and
// meanwhile exchange entries in a way that this node does not follow. Its nodes import theirs once they see the command.
func (s *Service) requestFormat(ctx context.Context, leader string) error {
	if s.hasFormat() {
		return nil
	}
	res, err := s.status(ctx, leader, "")
	if err != nil {
		return err
	}
	if s.CatchUp(ctx, res.GetApplied()); s.hasFormat() {
		return nil
	}
	_, err = s.submitTo(ctx, route{node: leader}, formatCommand(res.GetServers()))
	return err
}

// awaitsFormat reports whether a leader of v1.4.0 has refused entries that it will accept after requestFormat, or once
// it has replayed its log.
func awaitsFormat(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Kind == meshpb.Error_INVALID && e.Message == "the cluster still uses store format 1"
}
