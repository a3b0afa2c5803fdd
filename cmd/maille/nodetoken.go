package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/mesh"
	"maille/mesh/enroll"
	"maille/mesh/identity"
	"maille/node/config"
	"maille/node/standalone"
)

const (
	// issuerPort is the issuer's default port, chosen to be next to a node's default ports.
	issuerPort = "7885"
	tokenTTL   = time.Hour

	tokenFileExample = "maille node token lyon-2 -c mesh.yaml --ca ca"
)

// nodeTokenFlags holds the flags of maille node token.
type nodeTokenFlags struct {
	ca, file, admin, region, listen, address string
	ttl                                      time.Duration
	first, asJSON                            bool
}

func nodeTokenCommand() *cobra.Command {
	var f nodeTokenFlags
	cmd := &cobra.Command{
		Use:   "token NAME...",
		Short: "Issue join tokens for new nodes and wait for them to enrol",
		Long: `Print the command that enrols each new machine as a node, and wait until it has been run there. The
machine receives a certificate for its name, and the mesh-wide settings. These come from the node
that runs on this machine, or from --config, which can be any node's file with keys and gossip_keys.

Run this on the machine that holds the CA: a server that started on its own, until you run maille cert
export, or else a machine that is not a node. The new machines must be able to reach its port
` + issuerPort + `/tcp until they have joined. Each token can be used once, and expires when this command exits.`,
		Example: "  maille node token lyon-1 marseille-1\n  " + tokenFileExample,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0:
				return fmt.Errorf("specify the names of the new nodes; on a running node, try:  maille node token lyon-2  or elsewhere:  %s", tokenFileExample)
			case f.first && f.file == "":
				return errors.New("--first starts a new mesh, and needs its configuration with -c; omit --first to add nodes to the one that runs on this machine")
			}
			return f.run(cmd.Context(), cmd.OutOrStdout(), args)
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&f.ca, "ca", defaultCADir, "CA directory; a server that started on its own has one")
	fs.StringVarP(&f.file, "config", "c", "", "configuration file with the mesh's keys and gossip_keys")
	fs.StringVar(&f.admin, "admin", defaultAdmin, "admin address of the running node that provides the settings, if there is no --config")
	fs.StringVar(&f.region, "region", "", "region of the new nodes; defaults to the node name without its number (lyon for lyon-2)")
	fs.DurationVar(&f.ttl, "ttl", tokenTTL, "how long the tokens are valid")
	fs.BoolVar(&f.first, "first", false, "bootstrap a new mesh, which starts once all of these nodes, or five of them, are running; with one NAME, the file's bootstrap_expect applies")
	fs.BoolVar(&f.asJSON, "json", false, "print only the tokens, as one JSON object per line")
	fs.StringVar(&f.listen, "listen", ":"+issuerPort, "address to listen on")
	fs.StringVar(&f.address, "address", "", "IP address or host name at which the new machines can reach this one")
	return cmd
}

// fromFile returns the CA, and the settings in the configuration file.
func (f *nodeTokenFlags) fromFile(names []string) (ca *identity.CA, cfg config.Config, err error) {
	if ca, err = identity.LoadCA(f.ca); err != nil {
		return nil, cfg, fmt.Errorf("%w\non a server that started on its own, omit -c; otherwise specify the mesh's CA directory with --ca, or create a CA for a new mesh with:  maille cert ca --dir %s", err, f.ca)
	}
	if _, err := os.Stat(f.file); errors.Is(err, fs.ErrNotExist) {
		return nil, cfg, fmt.Errorf("%s does not exist; specify a node's configuration file, or generate one for a new mesh from the addresses of its first nodes:  %s",
			f.file, strings.Replace(configMeshExample, "mesh.yaml", f.file, 1))
	}
	if cfg, err = config.Read(f.file); err != nil {
		return nil, cfg, err
	}
	if f.first {
		cfg.BootstrapExpect = bootstrapExpect(cfg.BootstrapExpect, len(names))
	}
	if _, err := sharedConfig(cfg, names[0], regionIn(names[0]), f.first); err != nil {
		return nil, cfg, fmt.Errorf("%w\nfix this in %s, which provides the settings for new nodes", err, f.file)
	}
	return ca, cfg, nil
}

// fromNode returns the CA, and the settings of the running node.
func (f *nodeTokenFlags) fromNode(ctx context.Context, names []string) (ca *identity.CA, cfg config.Config, err error) {
	if cfg, err = runningConfig(ctx, f.admin); err != nil {
		return nil, cfg, fmt.Errorf("%w\nrun this on a running node, or specify the configuration of one:  %s", err, tokenFileExample)
	}
	dir := findCA(f.ca, cfg)
	if ca, err = identity.LoadCA(dir); err != nil {
		return nil, cfg, fmt.Errorf("%w\n%s does not hold the CA key; specify the mesh's CA directory, such as the one that `maille cert export` wrote, with --ca", err, cfg.Name)
	}
	if identity.HasCA(cfg.CertsDir) && !identity.Trusts(cfg.CertsDir, ca.Fingerprint()) {
		return nil, cfg, fmt.Errorf("the CA in %s is not that of %s; specify the right directory with --ca", dir, cfg.Name)
	}
	if dir == cfg.CertsDir && f.address == "" && f.listen == ":"+issuerPort {
		f.address = cfg.Advertise // the new machines must reach this address anyway
	}
	if cfg.CertsDir == cfg.IdentityDir() {
		cfg.DataDir = config.Default().DataDir // it may be in a user's home directory
	}
	if _, err := sharedConfig(cfg, names[0], regionIn(names[0]), false); err != nil {
		return nil, cfg, fmt.Errorf("%w\nfix this on %s, which provides the settings for new nodes, and restart it", err, cfg.Name)
	}
	return ca, cfg, nil
}

func (f *nodeTokenFlags) run(ctx context.Context, out io.Writer, names []string) (err error) {
	for _, name := range names {
		if err := identity.ValidName(name); err != nil {
			return fmt.Errorf("%w; try:  maille node token %s%s", err, strings.ToLower(name), configArg(f.file))
		}
	}
	var ca *identity.CA
	var cfg config.Config
	if f.file != "" {
		ca, cfg, err = f.fromFile(names)
	} else {
		ca, cfg, err = f.fromNode(ctx, names)
	}
	if err != nil {
		return err
	}
	l, err := mesh.OS.Listen("tcp", f.listen)
	if err != nil {
		if _, used := errors.AsType[*mesh.PortInUseError](err); used {
			return fmt.Errorf("%w; a single command can issue tokens for several nodes:  maille node token lyon-2 lyon-3  or choose another port with --listen :7886", err)
		}
		return fmt.Errorf("--listen %s: %w", f.listen, err)
	}
	addr, err := f.issuerAddr(cfg.Share("", "", false).Seeds, l)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	i := enroll.NewIssuer(ca, slog.New(slog.NewTextHandler(os.Stderr, nil)))
	i.Joined = func(name, from string) {
		fmt.Fprintf(out, "%s (%s) has received its certificate. Run `maille status` on any node to see when it has joined.\n", name, from)
	}
	var commands strings.Builder
	for _, name := range names {
		region := f.region
		if region == "" {
			region = regionIn(name)
		}
		settings, err := sharedConfig(cfg, name, region, f.first)
		if err != nil {
			return errors.Join(err, l.Close())
		}
		token, err := i.Allow(addr, name, region, settings, f.ttl)
		if err != nil {
			return errors.Join(err, l.Close())
		}
		if f.asJSON {
			if err := json.NewEncoder(out).Encode(map[string]string{"name": name, "region": region, config.JoinEnv: token.String()}); err != nil {
				return errors.Join(err, l.Close())
			}
		}
		fmt.Fprintf(&commands, "\n%s, region %s:\n  %s=%s maille node join && systemctl enable --now maille\n", name, region, config.JoinEnv, token)
	}
	if left := cfg.Unshared(); len(left) > 0 {
		fmt.Fprintf(&commands, "\nThese settings are not copied, so set them on each node if needed: %s.\n", strings.Join(left, ", "))
	}
	if f.first {
		fmt.Fprintf(&commands, "\nThe mesh starts once %d of its nodes are running.\n", cfg.BootstrapExpect)
	}
	if needsForwarding(addr, cfg.Seeds) {
		fmt.Fprintf(&commands, "\n%s is a private address, but the seeds are public. If this machine is behind a NAT, forward port %s/tcp to it and run the command again with its public address:  --address 203.0.113.7\n",
			addr, issuerPort)
	}
	if f.file == "" {
		commands.WriteString(growthAdvice(cfg))
	}
	if f.asJSON {
		out = io.Discard
	}
	fmt.Fprintf(out, "Install maille on each new machine, and run its command there as root within %v:\n%s\nWaiting on %s. Press Ctrl-C to stop and revoke the unused tokens.\n", f.ttl, &commands, addr)
	err = i.Serve(ctx, l)
	if expired, ok := errors.AsType[*enroll.ExpiredError](err); ok {
		return fmt.Errorf("the token for %s was not used within %v; issue a new one, with a longer --ttl if needed", strings.Join(expired.Names, ", "), f.ttl)
	}
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted; the unused tokens have been revoked")
	}
	if err == nil && f.file == "" && identity.HasCAKey(cfg.CertsDir) {
		fmt.Fprintf(out, "\nIf you have no more nodes to add, move the CA key off %s:  maille cert export ca\n", cfg.Name)
	}
	return err
}

// growthAdvice returns what an operator should know before adding nodes to a running node.
func growthAdvice(cfg config.Config) string {
	p := cfg.Ports
	text := fmt.Sprintf("\nThe new nodes will connect to %s at %s. Open %d/udp, %d/tcp, and %d/tcp and /udp between all nodes.\n",
		cfg.Name, cfg.Advertise, p.Link, p.Cluster, p.Gossip)
	if cfg.Region == standalone.DefaultRegion {
		text += fmt.Sprintf("%s stays in the region %q. To rename that, set region and restart it before you export the CA.\n", cfg.Name, cfg.Region)
	}
	return text
}

// bootstrapExpect returns the number of nodes that bootstrap a new mesh: the number of tokens being issued, capped at
// the maximum number of voters. If only one token is issued and the file expects more nodes, the file's value is used,
// since tokens may be issued one at a time.
func bootstrapExpect(configured, names int) int {
	if names == 1 && configured > 1 {
		return configured
	}
	return min(names, config.MaxBootstrap)
}

// sharedConfig returns a new node's configuration as text, and an error if a node could not start with it.
func sharedConfig(c config.Config, name, region string, first bool) ([]byte, error) {
	c = c.Share(name, region, first)
	text := c.Text()
	c.Advertise = "192.0.2.1" // placeholder; the new node discovers its own address
	return text, c.Check()
}

// regionIn derives a region from a node name by removing its numeric suffix.
func regionIn(name string) string {
	region, suffix, _ := strings.CutLast(name, "-")
	if region == "" || strings.Trim(suffix, "0123456789") != "" {
		return name
	}
	return region
}

// needsForwarding reports whether the nodes of a mesh probably cannot reach addr, because addr is private and the nodes
// have public addresses.
func needsForwarding(addr string, seeds []string) bool {
	own, err := netip.ParseAddrPort(addr)
	return err == nil && own.Addr().IsPrivate() && slices.ContainsFunc(seeds, func(seed string) bool {
		at, err := netip.ParseAddrPort(seed)
		return err == nil && at.Addr().IsGlobalUnicast() && !at.Addr().IsPrivate()
	})
}

// issuerAddr returns the host:port at which new machines can reach l. It uses --address if set, and otherwise the
// source address from which this machine would contact a seed.
func (f *nodeTokenFlags) issuerAddr(seeds []string, l net.Listener) (string, error) {
	host, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		return "", err
	}
	if f.address != "" {
		return net.JoinHostPort(f.address, port), nil
	}
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() {
		return l.Addr().String(), nil
	}
	for _, seed := range seeds {
		c, err := net.Dial("udp", seed) // dialling UDP sends no packets
		if err != nil {
			continue
		}
		host, _, err = net.SplitHostPort(c.LocalAddr().String())
		_ = c.Close()
		if err == nil {
			return net.JoinHostPort(host, port), nil
		}
	}
	name, err := os.Hostname()
	if err != nil {
		name = "HOST"
	}
	return "", fmt.Errorf("cannot determine this machine's address because it has no route to any seed; specify it, for example:  --address %s", name)
}
