package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/mesh/identity"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

func rotateCertificatesCommand() *cobra.Command {
	var a adminFlags
	var dir string
	cmd := &cobra.Command{
		Use:   "certificates",
		Short: "Rotate the certificate and private key of every node",
		Long: `Issue every running node a new certificate, valid for one year, unless it uses an enrolment credential.
Each node generates a new private key, which never leaves it. Links and meetings are not interrupted.

This command needs the mesh's CA directory and access to any node's admin port. A single server has
both, and also renews its certificate by itself. In a mesh, forward that port to the CA machine:

  ssh -N -L 6789:127.0.0.1:6789 root@paris-1 &`,
		Example: "  maille keys rotate certificates --ca ca",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !identity.HasCAKey(dir) {
				if cfg, err := runningConfig(cmd.Context(), a.addr); err == nil {
					dir = findCA(dir, cfg)
				}
			}
			ca, err := identity.LoadCA(dir)
			if err != nil {
				return fmt.Errorf("%w\nspecify the mesh's CA directory with --ca", err)
			}
			res, err := a.certificates(cmd.Context(), nil)
			if err != nil {
				return err
			}
			issued, enrolled, skipped := issue(ca, res.Nodes)
			if len(enrolled) > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "These nodes renew when you replace their enrolment credential (maille cert credential): %s\n", strings.Join(enrolled, ", "))
			}
			if len(issued) > 0 {
				if res, err = a.certificates(cmd.Context(), issued); err != nil {
					return err
				}
			}
			return a.reportRenewals(cmd.OutOrStdout(), res, len(issued) > 0, skipped)
		},
	}
	a.register(cmd)
	cmd.Flags().StringVar(&dir, "ca", defaultCADir, "CA directory")
	return cmd
}

// reportRenewals prints the nodes' responses, and returns an error if any node has failed or was skipped.
func (a *adminFlags) reportRenewals(out io.Writer, res *adminpb.CertificatesResponse, issued bool, skipped []string) error {
	for _, n := range res.Nodes {
		switch {
		case !issued: // res holds the requests, whose errors are already in skipped
		case n.Error != "":
			skipped = append(skipped, n.Node+" "+n.Error)
		case !a.asJSON:
			fmt.Fprintf(out, "%s has a new certificate, valid until %s\n", n.Node, time.UnixMilli(n.ExpiresMs).Format(time.DateOnly))
		}
	}
	if a.asJSON {
		return errors.Join(printJSON(out, res), notRenewedError(skipped))
	}
	return notRenewedError(skipped)
}

func (a *adminFlags) certificates(ctx context.Context, issued []*adminpb.Issued) (out *adminpb.CertificatesResponse, err error) {
	err = a.call(ctx, func(ctx context.Context, c meshrpc.AdminClient) error {
		out, err = c.Certificates(ctx, &adminpb.CertificatesRequest{Issued: issued})
		return err
	})
	return out, err
}

// issue issues the certificates that the nodes requested. enrolled lists the nodes that need none, and skipped the others
// that get none, with the reason.
func issue(ca *identity.CA, requests []*adminpb.Renewal) (issued []*adminpb.Issued, enrolled, skipped []string) {
	for _, r := range requests {
		if r.Error != "" {
			skipped = append(skipped, r.Node+" "+r.Error)
			continue
		}
		cert, of, err := ca.Renew(&identity.Renewal{CSR: r.Csr, Certificate: r.Certificate, Proof: r.Proof})
		if errors.Is(err, identity.ErrEnrolled) {
			enrolled = append(enrolled, r.Node)
			continue
		}
		if err == nil && of.Name != r.Node {
			err = fmt.Errorf("the request is from %s", of.Name)
		}
		if err != nil {
			skipped = append(skipped, fmt.Sprintf("%s: %v", r.Node, err))
			continue
		}
		issued = append(issued, &adminpb.Issued{Node: r.Node, Certificate: cert})
	}
	return issued, enrolled, skipped
}

func notRenewedError(skipped []string) error {
	if len(skipped) == 0 {
		return nil
	}
	return fmt.Errorf("some certificates were not renewed and keep their current validity: %s\nFix the cause and run this command again", strings.Join(skipped, "; "))
}
