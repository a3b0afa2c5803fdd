package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/mesh/identity"
)

func certCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cert",
		Short: "Create the certificates with which nodes authenticate each other",
		Long: `Except for gossip, nodes authenticate each other by TLS certificates from the cluster's certificate
authority (CA). A single server creates its own. In a mesh, do not store the CA directory on any node.`,
		Example: `  maille cert ca --cluster maille --dir ca
  maille cert node --ca ca --name paris-1 --region paris --dir paris-1/certs`,
	}
	cmd.AddCommand(certCACommand(), certNodeCommand(), certCredentialCommand(), certRevokeCommand(), certOperatorCommand(), certExportCommand())
	return cmd
}

func certCACommand() *cobra.Command {
	var cluster, dir string
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Create a cluster's certificate authority (CA)",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ca, err := identity.NewCA(cluster, 0)
			if err != nil {
				return err
			}
			if err := ca.SaveDir(dir); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "CA for cluster %s written to %s (ca.crt, ca.key); do not store ca.key on any node\n", cluster, dir)
			return nil
		},
	}
	cmd.Flags().StringVar(&cluster, "cluster", "maille", "cluster name")
	cmd.Flags().StringVar(&dir, "dir", "ca", "output directory")
	return cmd
}

func certOperatorCommand() *cobra.Command {
	var caDir, name, dir string
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "operator",
		Short: "Create an operator certificate, to manage all nodes from one of them",
		Long: `Create an operator certificate. Nodes accept admin commands from their own machine and from
operators, but not from each other. Copy the files to a node's certs_dir, and commands run on that
machine can target any node, for example:  maille node drain lyon-1`,
		Example: "  maille cert operator --ca ca --dir paris-1/certs",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir == "" {
				return fmt.Errorf("an operator certificate needs an output directory; try:  %s", strings.TrimSpace(cmd.Example))
			}
			ca, err := identity.LoadCA(caDir)
			if err != nil {
				return fmt.Errorf("%w\nspecify the mesh's CA directory with --ca", err)
			}
			id, err := ca.IssueSpec(identity.CertSpec{Name: name, Role: identity.Operator, TTL: ttl})
			if err != nil {
				return err
			}
			if err := id.SaveDir(dir); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "certificate for operator %s written to %s (operator.crt, operator.key), valid until %s\n", name, dir, id.Expires().Format(time.DateOnly))
			return nil
		},
	}
	cmd.Flags().StringVar(&caDir, "ca", "ca", "CA directory")
	cmd.Flags().StringVar(&name, "name", "operator", "operator name")
	cmd.Flags().StringVar(&dir, "dir", "", "output directory (a node's certs_dir)")
	cmd.Flags().DurationVar(&ttl, "ttl", identity.DefaultTTL, "validity period")
	return cmd
}

func certNodeCommand() *cobra.Command {
	var (
		caDir, name, region, dir string
		hosts                    []string
		ttl                      time.Duration
	)
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Create a node certificate",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if name == "" || region == "" || dir == "" {
				return fmt.Errorf("a node certificate needs a name, a region and a directory; try:  maille cert node --ca %s --name paris-1 --region paris --dir paris-1/certs", caDir)
			}
			ca, err := identity.LoadCA(caDir)
			if err != nil {
				return fmt.Errorf("%w\ncreate a CA first:  maille cert ca --dir %s", err, caDir)
			}
			id, err := ca.Issue(name, region, hosts, ttl)
			if err != nil {
				return err
			}
			if err := id.SaveDir(dir); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "certificate for node %s written to %s, valid until %s\n", name, dir, id.Expires().Format(time.DateOnly))
			return nil
		},
	}
	cmd.Flags().StringVar(&caDir, "ca", "ca", "CA directory")
	cmd.Flags().StringVar(&name, "name", "", "node name")
	cmd.Flags().StringVar(&region, "region", "", "region of the node")
	cmd.Flags().StringVar(&dir, "dir", "", "output directory (the node's certs_dir)")
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "additional DNS names or IP addresses for the certificate")
	cmd.Flags().DurationVar(&ttl, "ttl", identity.DefaultTTL, "validity period")
	return cmd
}
