package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"maille/mesh/identity"
	"maille/node"
	"maille/node/auth/keys"
	"maille/node/config"
	"maille/node/config/migrate"
	"maille/node/sip/prompts"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// checkCertificate checks that the configured node name and region match the node's certificate, if it is present.
func checkCertificate(cfg config.Config) error {
	id, err := identity.LoadDir(cfg.CertsDir)
	if err != nil || cfg.Standalone() && identity.HasCAKey(cfg.CertsDir) {
		return nil // the file may be for a node on another machine, or the node reissues its certificate when it starts
	}
	self := id.Self()
	if self.Name == cfg.Name && (self.Region == cfg.Region || self.Region == "") {
		return nil
	}
	return fmt.Errorf("the certificate in %s is for node %s in region %s; create one that matches this file with:  maille cert node --name %s --region %s --dir %s",
		cfg.CertsDir, self.Name, self.Region, cfg.Name, cfg.Region, cfg.CertsDir)
}

// checkTURN returns an error if clients would reject the certificate of the node's TURN server.
func checkTURN(cfg config.Config, now time.Time) error {
	t := cfg.TURN
	if !cfg.TURNTerminatesTLS() || t.Cert == "" {
		return nil
	}
	if t.Domain == "" {
		t.Domain = cfg.HTTPS.Domain
	}
	_, err := identity.LoadDir(cfg.CertsDir)
	elsewhere := err != nil // without certificates, assume that the file is for another machine
	pair, err := tls.LoadX509KeyPair(t.Cert, t.Key)
	switch {
	case errors.Is(err, fs.ErrNotExist) && elsewhere:
		return nil
	case err != nil:
		return fmt.Errorf("turn.cert and turn.key: %w; specify the certificate for %s, including its chain, and the matching key, both in PEM format", err, t.Domain)
	}
	if err := pair.Leaf.VerifyHostname(t.Domain); err != nil {
		return fmt.Errorf("turn.cert: %w; clients will reject it for turn.domain", err)
	}
	if now.After(pair.Leaf.NotAfter) {
		return fmt.Errorf("turn.cert expired on %s; renew it, and the node will load the new one without a restart", pair.Leaf.NotAfter.Format(time.DateOnly))
	}
	return nil
}

// checkPrompts loads the custom voice prompts as the node does.
func checkPrompts(sip config.SIP) (warnings []string, err error) {
	if sip.Sentences == "" || sip.Port == 0 && sip.TLS == 0 {
		return nil, nil
	}
	if _, warnings, err = prompts.Load(sip.Language, sip.Sentences); err != nil {
		return nil, fmt.Errorf("sip.sentences: %w", err)
	}
	for i, w := range warnings {
		warnings[i] = "sip.sentences: " + escapeLines(w)
	}
	return warnings, nil
}

// keysTimeout is the timeout for querying the local node's keys.
const keysTimeout = time.Second

// overriddenKeys returns a warning for each key in cfg that has been overridden by a `maille keys` command. It queries
// the node running on this machine.
func overriddenKeys(ctx context.Context, cfg config.Config) (out []string) {
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()
	var active []*adminpb.Key
	a := adminFlags{addr: cfg.Admin}
	err := a.call(ctx, func(ctx context.Context, c meshrpc.AdminClient) error {
		res, err := c.Keys(ctx, &adminpb.KeysRequest{LocalOnly: true})
		if nodes := res.GetNodes(); len(nodes) == 1 && nodes[0].Node == cfg.Name {
			active = nodes[0].Keys
		}
		return err
	})
	if err != nil {
		return nil // no node is running on this machine
	}
	for _, k := range active {
		secret, written := cfg.Keys[k.Id]
		switch {
		case k.SinceMs == 0:
		case k.Kind == "gossip" && k.State == "valid" && k.Id != keys.ID(cfg.GossipKeys[0]):
			out = append(out, "gossip_keys: overridden by the key from `maille keys rotate gossip`")
		case k.Kind != "api" || !written:
		case k.State != "valid":
			out = append(out, fmt.Sprintf("keys: %s was withdrawn with `maille keys`, which overrides this file; replace it with a valid key", k.Id))
		case k.Hash != keys.APIHash(k.Id, secret):
			out = append(out, fmt.Sprintf("keys: %s was given a different secret by `maille keys add`, which overrides this file", k.Id))
		}
	}
	return out
}

func configCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Validate a node's configuration, print a sample, convert LiveKit's, or generate one for a new mesh",
		Long: `Validate a node's configuration, print a sample, convert LiveKit's, or generate one for a new mesh.

Reference of all settings:  maille help configuration`,
	}
	cmd.AddCommand(
		configCheckCommand(),
		&cobra.Command{
			Use:   "sample",
			Short: "Print a commented configuration file with every setting",
			Args:  cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error {
				_, err := cmd.OutOrStdout().Write(config.Sample())
				return err
			},
		},
		configImportCommand(),
		configMeshCommand(rand.Reader),
	)
	return cmd
}

func configCheckCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "check FILE",
		Short:   "Validate a configuration file and suggest corrections",
		Example: "  maille config check node.yaml",
		Args:    oneArg("a file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := readSettings(args[0], cmd.Flags())
			if err != nil {
				return err
			}
			if s.translated {
				fmt.Fprintf(cmd.OutOrStdout(), "%s is a configuration of LiveKit's server\n", args[0])
			}
			for _, n := range s.notes {
				fmt.Fprintln(cmd.OutOrStdout(), escapeLines(n.String()))
			}
			cfg, err := s.completeOffline(cmd.Context())
			if err == nil {
				err = errors.Join(cfg.Check(), checkCertificate(cfg), checkTURN(cfg, time.Now()))
			}
			if err != nil {
				return err
			}
			promptWarnings, err := checkPrompts(cfg.SIP)
			if err != nil {
				return err
			}
			// A failed lookup is not a configuration error: the name may resolve later, or only on the node's own
			// machine.
			_, lookupErr := node.Advertised(cmd.Context(), cfg, nil)
			if _, ok := errors.AsType[*config.Error](lookupErr); ok {
				return lookupErr
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s is valid: node %s in region %s\n", args[0], cfg.Name, cfg.Region)
			for _, w := range slices.Concat(cfg.Warnings(), promptWarnings, overriddenKeys(cmd.Context(), cfg)) {
				fmt.Fprintf(cmd.OutOrStdout(), "warning: %s\n", w)
			}
			if lookupErr != nil {
				fmt.Fprintf(cmd.OutOrStdout(), "the node will start once its advertised name resolves: %v\n", lookupErr)
			}
			return nil
		},
	}
	cmd.Flags().Bool(migrate.LenientFlag, false, "ignore unknown keys in LiveKit's configuration, as maille serve does with this flag")
	return cmd
}
