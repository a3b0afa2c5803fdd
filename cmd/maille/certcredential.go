package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/mesh/identity"
	adminpb "maille/proto/admin"
)

func certCredentialCommand() *cobra.Command {
	var caDir, region, dir string
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "credential",
		Short: "Create a credential with which any number of machines enrol in one region",
		Long: `Create an enrolment credential. A machine that has it in its certs_dir, and no node.crt, names
itself, signs its own certificate and joins the region. The credential grants no operator rights and
no other node's name.

The nodes' certificates expire with the credential. To renew them, run this command again and replace
the file on the machines; they need no restart.`,
		Example: "  maille cert credential --ca ca --region paris --dir paris/certs",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case region == "" || dir == "":
				return fmt.Errorf("an enrolment credential needs a region and a directory; try:  %s", strings.TrimSpace(cmd.Example))
			case identity.ValidName(region) != nil || strings.ContainsAny(region, "._"):
				return fmt.Errorf(`--region %q must be 1 to 63 characters from a-z, 0-9 and "-", and start and end with a letter or digit`, region)
			case ttl <= 0:
				return fmt.Errorf("--ttl %v must be positive; for 90 days, use:  --ttl 2160h", ttl)
			}
			ca, err := identity.LoadCA(caDir)
			if err != nil {
				return fmt.Errorf("%w\nspecify the mesh's CA directory with --ca; a server that started on its own writes it with:  maille cert export ca", err)
			}
			credential, err := ca.IssueCredential(region, ttl)
			if err == nil {
				err = credential.SaveDir(dir)
			}
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "enrolment credential %s written to %s (ca.crt, %s), valid until %s\nKeep it secret. To revoke it, run on any node:  maille cert revoke %[1]s\n",
				credential.Name(), dir, identity.CredentialFile, credential.Expires().Format(time.DateOnly))
			return nil
		},
	}
	cmd.Flags().StringVar(&caDir, "ca", defaultCADir, "CA directory")
	cmd.Flags().StringVar(&region, "region", "", "region of the nodes")
	cmd.Flags().StringVar(&dir, "dir", "", "output directory (the nodes' certs_dir)")
	cmd.Flags().DurationVar(&ttl, "ttl", identity.DefaultTTL, "validity period")
	return cmd
}

func certRevokeCommand() *cobra.Command {
	var now bool
	cmd := keyCommand(&cobra.Command{
		Use:   "revoke CREDENTIAL",
		Short: "Revoke an enrolment credential on all nodes",
		Long: `Revoke an enrolment credential, so that no machine can join or stay in the cluster with it. This
cannot be undone. Give the region's nodes a new credential first.
To see which they use, run:  maille keys list`,
		Example: "  maille cert revoke paris-k4dvszrtk",
		Args:    oneArg("the ID of a credential (see `maille keys list`)"),
	}, func(args []string) *adminpb.ChangeKeyRequest {
		return &adminpb.ChangeKeyRequest{Action: "withdraw", Kind: "credential", Id: args[0], Now: now}
	}, func(w io.Writer, res *adminpb.ChangeKeyResponse) {
		fmt.Fprintf(w, "%s is revoked\n", res.Id)
	})
	cmd.Flags().BoolVar(&now, "now", false, "also expel the running nodes that use the credential")
	return cmd
}
