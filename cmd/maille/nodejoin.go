package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/mesh"
	"maille/mesh/enroll"
	"maille/mesh/identity"
	"maille/node/config"
	"maille/node/standalone"
)

const configFile = "node.yaml"

func nodeJoinCommand() *cobra.Command {
	var dir string
	var run bool
	cmd := &cobra.Command{
		Use:   "join",
		Short: "Enrol this machine as a node, using a token from maille node token",
		Long: `Write a new node's certificate and configuration, using the token printed by maille node token.
Existing non-default settings are kept, except for the name, region, cluster, seeds, bootstrap_expect,
keys, scopes, webhooks and room_regions. Setting flags other than --name and --region are saved in
the configuration.
The private key is generated on this machine and never leaves it.

If this machine has already joined, the command renews its certificate, unless you add --serve.

The token is passed in the ` + config.JoinEnv + ` environment variable, because process arguments are
visible to all users of a machine.`,
		Example: "  " + config.JoinEnv + "=... maille node join --advertise 192.0.2.40",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			file := filepath.Join(dir, configFile)
			written, isNode, err := readExisting(file)
			switch {
			case err != nil:
				return err
			case isNode && !run && os.Getenv(config.JoinEnv) != "":
				return renew(cmd, file)
			case isNode && !run:
				return fmt.Errorf("%s exists, so this machine is already a node; start it with:  maille serve -c %s  or set up another node with --dir", file, file)
			case !isNode:
				if err := joinMesh(cmd, dir, file, written); err != nil || !run {
					return err
				}
			}
			cfg, err := loadConfig(file, cmd.Flags())
			if err != nil {
				return err
			}
			return serve(cmd.Context(), cmd.OutOrStdout(), cfg, configLoader(cfg, file, cmd.Flags()))
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "/etc/maille", "directory for the configuration and the certificate")
	cmd.Flags().BoolVar(&run, "serve", false, "run the node after joining; if it has already joined, just run it")
	configFlags(cmd.Flags())
	return cmd
}

// readExisting returns the configuration in file, and whether it belongs to an enrolled node. An enrolled node has both
// a name and a certificate. The sample configuration from the Debian package has neither, and a sample that was filled
// in by hand has only the name.
func readExisting(file string) (written config.Config, isNode bool, err error) {
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return config.Default(), false, nil
	}
	if written, err = config.Read(file); err != nil || written.Name == "" {
		return written, false, err
	}
	cfg, err := config.Load(file)
	if err != nil {
		return written, false, err
	}
	_, err = identity.LoadDir(cfg.CertsDir)
	return written, !errors.Is(err, fs.ErrNotExist), nil
}

// checkStartable returns an error if a node could not start with these settings, regardless of what the mesh adds to
// them.
func checkStartable(cmd *cobra.Command, written config.Config) error {
	c, _ := config.Default().Complete(written)
	c, err := setFlags(c, cmd)
	if err != nil {
		return err
	}
	c.Name, c.Region, c.Seeds = "name", "region", []string{"192.0.2.1:7946"}
	c.Keys, c.GossipKeys = map[string]string{"key": strings.Repeat("secret", 8)}, config.Keyring{make([]byte, 32)}
	if c.Advertise == "" {
		c.Advertise = "192.0.2.1"
	}
	return c.Check()
}

// joinMesh redeems the join token and writes the node's certificate and configuration.
func joinMesh(cmd *cobra.Command, dir, file string, written config.Config) error {
	token, err := enroll.ParseToken(os.Getenv(config.JoinEnv))
	if os.Getenv(config.JoinEnv) == "" {
		return fmt.Errorf("%s is not set; run `maille node token` on the machine that holds the mesh's CA to get the command for this machine", config.JoinEnv)
	}
	if err != nil {
		return err
	}
	if err := checkStartable(cmd, written); err != nil {
		return fmt.Errorf("%w\nfix this in %s or on the command line and retry; the token is still valid", err, file)
	}
	given, err := setFlags(written, cmd)
	if err != nil {
		return err
	}
	if err := checkAddressKnown(given, token); err != nil {
		return err
	}
	if standalone.Exists(given) && !identity.Trusts(given.IdentityDir(), token.Fingerprint) {
		return fmt.Errorf("%w\nthen retry; the token is still valid", standalone.OtherMeshError(given))
	}
	// Do everything that can fail locally before the token is spent.
	if err := os.MkdirAll(filepath.Join(dir, "certs"), 0o750); err != nil {
		return fmt.Errorf("%w; run this as root, or specify another directory with --dir", err)
	}
	out, err := os.CreateTemp(dir, configFile+".*")
	if err != nil {
		return fmt.Errorf("%w; run this as root, or specify another directory with --dir", err)
	}
	cfg, ignored, err := receive(cmd, out, dir, written)
	if err = errors.Join(err, out.Close()); err == nil {
		err = replaceConfig(cmd.OutOrStdout(), file, out.Name(), ignored)
	}
	if err != nil {
		return errors.Join(err, os.Remove(out.Name()))
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s is now node %s in region %s, at %s; its configuration is in %s\n", hostName(), cfg.Name, cfg.Region, cfg.Advertise, file)
	return nil
}

// replaceConfig moves the new configuration into place, keeping a backup of any file that the user had edited.
func replaceConfig(out io.Writer, file, newFile string, ignored []string) error {
	old, err := os.ReadFile(file)
	if err == nil && !bytes.Equal(old, config.Sample()) {
		before := file + ".before"
		if err := os.Rename(file, before); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s now contains your settings merged with those of the mesh; the previous file was saved as %s\n", file, before)
		if len(ignored) > 0 {
			fmt.Fprintf(out, "These settings were overridden by the mesh or the token: %s.\n", strings.Join(ignored, ", "))
		}
	}
	return os.Rename(newFile, file)
}

// renew replaces a node's certificate. The node picks up the new one without a restart.
func renew(cmd *cobra.Command, file string) error {
	cfg, err := config.Load(file)
	if err != nil {
		return err
	}
	a, err := redeemToken(cmd)
	if err != nil {
		return err
	}
	if name := a.Identity.Name(); name != cfg.Name {
		return fmt.Errorf("the token was issued for %s, but this is node %s; create a matching token with:  maille node token %s", name, cfg.Name, cfg.Name)
	}
	if err := a.Identity.SaveDir(cfg.CertsDir); err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s has a new certificate, valid until %s\n", cfg.Name, a.Identity.Expires().Format(time.DateOnly))
	return nil
}

func redeemToken(cmd *cobra.Command) (*enroll.Answer, error) {
	token, err := enroll.ParseToken(os.Getenv(config.JoinEnv))
	if err != nil {
		return nil, err
	}
	return enroll.Ask(cmd.Context(), mesh.OS.DialContext, token)
}

// receive redeems the token, saves the certificate, and writes the configuration to out.
func receive(cmd *cobra.Command, out io.Writer, dir string, written config.Config) (cfg config.Config, ignored []string, err error) {
	a, err := redeemToken(cmd)
	if err != nil {
		return cfg, nil, err
	}
	if cfg, err = config.Parse(configFile, a.Settings); err != nil {
		return cfg, nil, fmt.Errorf("the issuer runs a different version of maille: %w", err)
	}
	cfg.Advertise = a.Address
	if cfg.CertsDir, err = filepath.Abs(filepath.Join(dir, "certs")); err != nil {
		return cfg, nil, err
	}
	cfg, ignored = cfg.Complete(written)
	if cfg, err = setFlags(cfg, cmd); err != nil {
		return cfg, nil, err
	}
	self := a.Identity.Self()
	cfg.Name, cfg.Region = self.Name, self.Region // the token determines these
	certs := cfg.CertsDir
	if !filepath.IsAbs(certs) {
		certs = filepath.Join(dir, certs)
	}
	if err := a.Identity.SaveDir(certs); err != nil {
		return cfg, nil, err
	}
	_, err = fmt.Fprintf(out, "# For a description of every setting, run:  maille config sample\n%s", cfg.Text())
	return cfg, ignored, err
}

func setFlags(c config.Config, cmd *cobra.Command) (config.Config, error) {
	for _, f := range config.Fields() {
		if name := f.Flag(); name != "" && cmd.Flags().Changed(name) {
			if err := c.SetFlag(name, cmd.Flags().Lookup(name).Value.String()); err != nil {
				return c, err
			}
		}
	}
	return c, nil
}

// checkAddressKnown returns an error if the issuer runs on this machine and therefore cannot determine the machine's
// external address.
func checkAddressKnown(c config.Config, t enroll.Token) error {
	host, _, err := net.SplitHostPort(t.Issuer)
	if err != nil {
		return err
	}
	ip, err := netip.ParseAddr(host)
	if err == nil && ip.IsLoopback() && c.Advertise == "" && !strings.HasPrefix(c.Bind, "127.") {
		return errors.New("the issuer runs on this machine and cannot determine its external address; specify it, for example:  --advertise 192.0.2.40")
	}
	return nil
}

func hostName() string {
	name, err := os.Hostname()
	if err != nil {
		return "this machine"
	}
	return name
}
