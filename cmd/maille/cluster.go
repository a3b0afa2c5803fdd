package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"maille/mesh/filesystem"
	"maille/mesh/identity"
	"maille/node/admin"
	"maille/node/config"
	"maille/node/meet"
	"maille/node/standalone"
	"maille/placement/consensus"
	"maille/placement/state"
)

func clusterCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "cluster", Short: "Back up the cluster state, and recover from lost disks"}
	snapshot := &cobra.Command{Use: "snapshot", Short: "Save and restore the cluster state (rooms, nodes, keys, SIP trunks and rules)"}
	snapshot.AddCommand(snapshotSaveCommand(), snapshotRestoreCommand())
	cmd.AddCommand(recoverCommand(), snapshot)
	return cmd
}

// offlineFlags holds the flags of commands that modify the store of a stopped node.
type offlineFlags struct {
	file string
	yes  bool
}

func (o *offlineFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&o.file, "config", "c", "", "configuration file of the stopped node")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "apply the change; without this flag, only print what would happen")
}

// load returns the node's configuration. example is a complete command line to suggest if --config is missing. A
// standalone node may have no file.
func (o *offlineFlags) load(ctx context.Context, example string) (config.Config, error) {
	s, err := readSettings(o.file, nil)
	cfg := s.Config
	if err == nil {
		cfg, err = standalone.Complete(ctx, cfg)
	}
	switch {
	case err != nil:
	case o.file == "" && !(cfg.Standalone() && (standalone.Exists(cfg) || len(cfg.Keys) > 0)):
		err = fmt.Errorf("specify the node's configuration file; try:  %s", example)
	case cfg.Name == "" || cfg.DataDir == "":
		err = fmt.Errorf("%s does not set name or data_dir; see:  maille config check %s", o.file, o.file)
	}
	return cfg, err
}

func recoverCommand() *cobra.Command {
	var o offlineFlags
	const example = "maille cluster recover -c node.yaml"
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover a cluster that lost most of its disks, using one node's store",
		Long: `A cluster needs a majority of its voters. If their disks are lost, it can no longer elect a
leader. This command makes a stopped node whose disk is intact the only voter. When that node
restarts, it becomes the leader and adds the other nodes as they start.

If a majority of the voters still have their disks, start those nodes instead: recovery is
unnecessary and would take the cluster away from them. The command refuses only if
running nodes show this; it cannot check stopped ones.`,
		Example: "  " + example + "          # show what the node has stored\n  " + example + " --yes",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			cfg, err := o.load(cmd.Context(), example)
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, keepOwner(cfg.DataDir)) }()
			out := cmd.OutOrStdout()
			s, err := consensus.Inspect(cfg.DataDir)
			if err != nil {
				return explainStore(err, cfg, o.file)
			}
			if err := checkRecoveryNeeded(cfg, o.file, s.Servers, queryPeers(cmd.Context(), cfg, s.Servers)); err != nil {
				return err
			}
			if !o.yes {
				printStored(out, cfg.Name, s)
				fmt.Fprintf(out, "\nIf several disks survived, use the node with the highest log index. If the other voters are permanently lost, run:\n  %s --yes\n", withConfigFile(example, o.file))
				return nil
			}
			if s, err = consensus.Recover(cfg.Name, cfg.DataDir, time.Now()); err != nil {
				return explainStore(err, cfg, o.file)
			}
			fmt.Fprintf(out, "%s is now the only voter, with all %d rooms that it had stored.\n%s", cfg.Name, s.State.NumRooms(), restartHint(o.file))
			return nil
		},
	}
	o.register(cmd)
	return cmd
}

func withConfigFile(example, file string) string {
	return strings.Replace(example, " -c node.yaml", configArg(file), 1)
}

// configArg returns the arguments that name a configuration file in a suggested command.
func configArg(file string) string {
	if file == "" {
		return ""
	}
	return " -c " + file
}

func restartHint(file string) string {
	return fmt.Sprintf("Start this node first:  %s\nThen start the others, if any, using an empty data_dir on those that lost their disk. Watch them join with:  maille status\n", startCommand(file))
}

func printStored(w io.Writer, name string, s consensus.Stored) {
	fmt.Fprintf(w, "%s has stored %d rooms, up to log index %d. Voters:", name, s.State.NumRooms(), s.Index)
	for _, v := range s.Servers {
		if v.Voter {
			fmt.Fprintf(w, " %s", v.Name)
		}
	}
	fmt.Fprintln(w)
}

// explainStore adds a suggested next step to an error from a stopped node's store.
func explainStore(err error, cfg config.Config, file string) error {
	switch {
	case errors.Is(err, consensus.ErrInUse):
		return fmt.Errorf("%s is still running; stop it first, for example with:  systemctl stop maille", cfg.Name)
	case errors.Is(err, consensus.ErrNoStore):
		return fmt.Errorf("%s contains no store; use the configuration of a node whose disk survived, or restore a snapshot:  maille cluster snapshot restore%s FILE", cfg.DataDir, configArg(file))
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w; run this as the user that the node runs as, for example:  sudo -u maille maille cluster recover%s", err, configArg(file))
	}
	return fmt.Errorf("%w\nuse another node's store, or restore a snapshot:  maille cluster snapshot restore%s FILE", err, configArg(file))
}

func snapshotSaveCommand() *cobra.Command {
	var addr string
	cmd := &cobra.Command{
		Use:     "save FILE",
		Short:   "Save a snapshot of the cluster state from a running node",
		Long:    "Save a snapshot of the cluster state from a running node. It can contain API secrets and the\npasswords of SIP trunks, so keep it private. It does not back up node.yaml.",
		Example: "  maille cluster snapshot save cluster.snapshot",
		Args:    oneArg("an output file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := fetchState(cmd.Context(), addr, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			if err := filesystem.WriteFile(args[0], s.Encode(), 0o600); err != nil {
				return fmt.Errorf("%w; specify a file in a writable directory with enough free space", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "saved %s in %s; restore with:  maille cluster snapshot restore -c %s %s\n",
				describeSnapshot(s), args[0], installedConfig, args[0])
			return nil
		},
	}
	cmd.Flags().StringVar(&addr, "admin", defaultAdmin, "admin address of any running node")
	return cmd
}

// describeSnapshot counts meetings as well as rooms, because a meeting server usually has no open room during its backup.
func describeSnapshot(s *state.State) string {
	rooms := english.Plural(s.NumRooms(), "open room", "")
	if meetings := meet.RevivedBy(s, time.Now()).Invitations; meetings > 0 {
		return english.Plural(meetings, "meeting", "") + " and " + rooms
	}
	return rooms
}

// fetchState downloads a snapshot, and writes a warning if it may be incomplete.
func fetchState(ctx context.Context, addr string, warnings io.Writer) (*state.State, error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	res, err := adminGet(ctx, addr, "/snapshot", adminToken(ctx, addr))
	if err != nil {
		return nil, fmt.Errorf("no node is responding on %s; is one running on this machine? Specify a node's admin port with --admin HOST:PORT", addr)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, consensus.MaxSnapshot))
	if res.StatusCode == http.StatusForbidden {
		return nil, errors.New(escape(strings.TrimSpace(string(b))))
	}
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("HTTP status %s", res.Status)
	}
	var s *state.State
	if err == nil {
		s, err = state.Decode(b)
	}
	if err != nil {
		return nil, fmt.Errorf("could not fetch a snapshot from %s: %w; use `maille status` to check that it is a node and which version it runs", addr, err)
	}
	if res.Header.Get(admin.StaleHeader) != "" {
		fmt.Fprintln(warnings, "warning: this node has not caught up with a leader, so the snapshot may lack recent changes; check `maille status`")
	}
	if s.Format() < 2 && len(slices.Collect(s.Entries())) == 0 {
		fmt.Fprintln(warnings, "warning: the snapshot contains no keys, revocations, SIP trunks or rules; if the cluster has any, upgrade this node and save again")
	}
	return s, nil
}

func snapshotRestoreCommand() *cobra.Command {
	var o offlineFlags
	var revoke revocationFlags
	const example = "maille cluster snapshot restore -c node.yaml cluster.snapshot"
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a snapshot on a stopped node, to start a new cluster",
		Long: `Replace a stopped node's store with a snapshot, and make that node the only voter. When it
restarts, it becomes the leader and adds the other nodes as they start.

Stop all nodes first, and empty data_dir on the others, except for identity and certificate.pem.
This node's previous store is kept in the "damaged" subdirectory of its data_dir.`,
		Example: "  " + example + " --yes",
		Args:    oneArg("a snapshot file"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			cfg, err := o.load(cmd.Context(), example)
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, keepOwner(cfg.DataDir)) }()
			b, err := os.ReadFile(args[0])
			if errors.Is(err, os.ErrPermission) {
				return fmt.Errorf("%w; run this command as root, which leaves data_dir to its owner", err)
			}
			if err != nil {
				return fmt.Errorf("%w; save a snapshot from a running node with:  maille cluster snapshot save FILE", err)
			}
			s, err := state.Decode(b)
			if err != nil {
				return fmt.Errorf("%s: %w; use another file written by `maille cluster snapshot save`", args[0], err)
			}
			out := cmd.OutOrStdout()
			if !o.yes {
				fmt.Fprintf(out, "%s contains %s. To replace the store of %s in %s, run:\n  maille cluster snapshot restore%s %s --yes\n",
					args[0], describeSnapshot(s), cfg.Name, cfg.DataDir, configArg(o.file), args[0]+revoke.String())
				revoke.warn(out, s, "would make", "add")
				return nil
			}
			if cfg.Standalone() && len(cfg.APIKeys()) > 0 { // a store without an identity would be taken for that of a mesh member
				if _, err := standalone.Prepare(cfg); err != nil {
					return explainStore(err, cfg, o.file)
				}
			}
			if identity.UsesCredential(cfg.CertsDir) { // the store needs the node's final name
				if _, cfg, err = standalone.LoadIdentity(cfg); err != nil {
					return explainStore(err, cfg, o.file)
				}
			}
			restored := meet.CancelVotes(revoke.apply(s, time.Now()), time.Now())
			if err := consensus.Restore(cfg.Name, cfg.DataDir, restored, time.Now()); err != nil {
				return explainStore(err, cfg, o.file)
			}
			fmt.Fprintf(out, "%s is now the only voter, with %s.\n", cfg.Name, describeSnapshot(s))
			revoke.warn(out, s, "has made", "restore again before you start the node, with")
			fmt.Fprint(out, restartHint(o.file))
			return nil
		},
	}
	o.register(cmd)
	revoke.register(cmd)
	return cmd
}
