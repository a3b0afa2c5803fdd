package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"maille/mesh/identity"
)

func certExportCommand() *cobra.Command {
	var addr, from string
	cmd := &cobra.Command{
		Use:   "export DIR",
		Short: "Move the CA key off a node that created its own cluster",
		Long: `A server that started on its own holds its cluster's CA key. Once other nodes have joined, the key
belongs on a machine that is not a node. This command copies the CA to DIR, verifies the copy, and
deletes the key from the node, which keeps running. The node then no longer renews its own certificate.`,
		Example: "  maille cert export ca",
		Args:    oneArg("an output directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if from == "" {
				cfg, err := runningConfig(cmd.Context(), addr)
				if err != nil {
					return fmt.Errorf("%w\nif the node is stopped, specify its CA directory:  --ca /var/lib/maille/identity", err)
				}
				from = cfg.CertsDir
			}
			if !identity.HasCAKey(from) {
				return fmt.Errorf("%s holds no CA key; it has already been exported, or is on another node (`maille status` names it)", from)
			}
			if err := identity.MoveCA(from, args[0]); err != nil {
				return fmt.Errorf("%w\nthe node still has its CA key; retry with a new directory", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), `The CA is now in %[1]s, and its key has been deleted from %[2]s.
This is the only copy. Move it to a machine that is not a node, back it up, and delete it here.
You need it to add nodes, and once a year to renew certificates:  maille keys rotate certificates --ca %[1]s
`, args[0], from)
			return nil
		},
	}
	cmd.Flags().StringVar(&addr, "admin", defaultAdmin, "admin address of the node on this machine")
	cmd.Flags().StringVar(&from, "ca", "", "CA directory of a stopped node")
	return cmd
}
