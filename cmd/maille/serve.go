package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"maille/mesh"
	"maille/mesh/identity"
	"maille/node"
	"maille/node/config"
	"maille/node/standalone"
	"maille/node/telemetry"
	"maille/node/telemetry/traces/export"
	"maille/relay/fault"
)

func serveCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run one node",
		Long: `Run one node. With only API keys, it creates its own certificates and starts a cluster of one, which
other nodes can join later. MAILLE_* environment variables override the configuration file, and flags
override both. SIGHUP reloads the configuration, and SIGTERM drains the node for up to drain_s
seconds and stops it.`,
		Example: "  maille serve -c node.yaml",
		Args: func(cmd *cobra.Command, args []string) error {
			return cobra.NoArgs(cmd, takeDevValue(cmd.Flags(), args))
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := readSettings(file, cmd.Flags())
			if err != nil {
				return err
			}
			cfg, err := s.complete(cmd.Context())
			if err != nil {
				return err
			}
			log := telemetry.NewLogger(os.Stderr, new(slog.LevelVar)) // log_level must not hide the report
			s.log(log)
			release, err := claimRedis(cmd.Context(), s.redis, cfg, log)
			if err != nil {
				return err
			}
			defer release()
			err = serve(cmd.Context(), cmd.OutOrStdout(), cfg, configLoader(cfg, file, cmd.Flags()))
			if usesService(file) { // root has tried the node by hand
				err = errors.Join(err, keepOwner(cfg.DataDir))
			}
			return err
		},
	}
	cmd.Flags().StringVarP(&file, "config", "c", "", "configuration file (YAML), maille's or LiveKit's; the default is $"+config.FileEnv)
	configFlags(cmd.Flags())
	liveKitFlags(cmd.Flags())
	return cmd
}

// gcPercent halves the heap's headroom. The packet path allocates little, so the extra collections cost little.
const gcPercent = 50

// tuneHeap configures the Go runtime of a process that runs nodes.
func tuneHeap(cfg config.Config) {
	useHugePages(uint64(cfg.Capacity.MemoryMB) << 20)
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
}

func serve(ctx context.Context, out io.Writer, cfg config.Config, load func(context.Context) (config.Config, error)) error {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // also while starting and draining, when the default action would kill the node
	defer signal.Stop(hangups)
	level := new(slog.LevelVar)
	level.Set(cfg.Level())
	log := telemetry.NewLogger(os.Stderr, level)
	if cfg.Standalone() {
		if err := prepareStandalone(out, cfg); err != nil {
			return err
		}
	}
	id, cfg, err := standalone.LoadIdentity(cfg)
	if err != nil && identity.UsesCredential(cfg.CertsDir) {
		return explain(fmt.Errorf("cannot enrol this node: %w", err), cfg)
	}
	if err != nil {
		return fmt.Errorf("%w\nto get a certificate, run `maille node token %[2]s` on the machine that holds the mesh's CA; for a new mesh, create a CA first:  maille cert ca --dir ca",
			err, cfg.Name)
	}
	if err := checkValidity(id, time.Now()); err != nil {
		log.Error("certificate is not currently valid; other nodes will reject this node", "why", err) // a single node can still serve clients
	}
	if id.Name() != cfg.Name {
		return fmt.Errorf("the certificate in %s is for node %q, but this node's name is %q; set name: %s or create another certificate",
			cfg.CertsDir, id.Name(), cfg.Name, id.Name())
	}
	if err := checkCertificate(cfg); err != nil {
		log.Warn("configuration", "warning", err)
	}
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return fmt.Errorf("data_dir: %w; create it, or specify another directory with --data-dir", err)
	}
	spans, err := export.FromEnvironment(ctx)
	if err != nil {
		return err
	}
	tuneHeap(cfg)
	cfg, load = withDefaultModels(cfg, load)
	o := node.Options{
		Config: cfg, LoadConfig: load, Identity: id, Log: log,
		LogLevel: level, Spans: spans, Context: ctx,
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		o.SetMemoryLimit = func(bytes int64) { debug.SetMemoryLimit(bytes) }
	}
	n, err := node.New(o)
	if errors.Is(err, context.Canceled) {
		return nil // stopped while waiting for DNS
	}
	if err != nil {
		return explain(err, cfg)
	}
	fmt.Fprintf(out, "maille %s: node %s in %s is serving %s\n", node.Version(), cfg.Name, cfg.Region, n.SignalURL())
	notifyCtx, stopNotify := context.WithCancel(ctx)
	var wg sync.WaitGroup
	fault.Critical(&wg, func() { notifyState(notifyCtx, n, cfg, log) })
	fault.Critical(&wg, func() { reloadOn(notifyCtx, hangups, n) })
	err = runUntil(ctx, out, n, time.Duration(cfg.DrainS)*time.Second)
	stopNotify()
	wg.Wait()
	fmt.Fprintln(out, "stopping: leaving the cluster")
	return errors.Join(err, n.Close())
}

// prepareStandalone creates or renews the identity of a standalone node, and tells the operator about a new cluster.
func prepareStandalone(out io.Writer, cfg config.Config) error {
	created, err := standalone.Prepare(cfg)
	if err != nil {
		return explain(fmt.Errorf("cannot write this node's identity: %w", err), cfg)
	}
	if created {
		fmt.Fprintf(out, `No other nodes are configured, so this server starts a new cluster of its own, as node %s in region %s.
Its keys and data are in %s; keep that directory. To add servers later, run on this one:  maille node token NAME
`, cfg.Name, cfg.Region, cfg.DataDir)
	}
	return nil
}

// checkValidity returns an error if the certificate is not valid according to this machine's clock.
func checkValidity(id *identity.Identity, now time.Time) error {
	from, until := id.Begins(), id.Expires()
	if now.After(from) && now.Before(until) {
		return nil
	}
	return fmt.Errorf("this machine's clock reads %s, but the certificate of %s is valid from %s to %s; if the clock is wrong, run `timedatectl set-ntp true`; otherwise renew the certificate by running `maille node token %s` on the machine that holds the mesh's CA",
		now.Format(time.DateTime), id.Name(), from.Format(time.DateOnly), until.Format(time.DateOnly), id.Name())
}

// runUntil runs a node until ctx is done, and then until its clients have moved to other nodes or the drain timeout
// expires.
func runUntil(ctx context.Context, out io.Writer, n *node.Node, drain time.Duration) error {
	runCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	var wg sync.WaitGroup
	defer wg.Wait()
	fault.Critical(&wg, func() {
		defer stop()
		select {
		case <-ctx.Done():
		case <-runCtx.Done():
			return // the node failed
		}
		if drain == 0 {
			return
		}
		fmt.Fprintf(out, "stopping: moving clients to other nodes, for up to %v; send a second signal to exit immediately\n", drain)
		drainCtx, cancel := context.WithTimeout(runCtx, drain)
		defer cancel()
		n.Drain(drainCtx)
	})
	defer stop()
	return n.Run(runCtx)
}

// explain adds a hint to operating system errors: a command that shows the cause, or a setting to change.
func explain(err error, cfg config.Config) error {
	var used *mesh.PortInUseError
	var denied *mesh.PortDeniedError
	switch {
	case errors.As(err, &used):
		return fmt.Errorf("%w\nfind the process that uses it with:  ss -lpn 'sport = :%s'  or set another port (maille config sample lists them)", err, used.Port())
	case errors.As(err, &denied):
		return fmt.Errorf("%w\nports below 1024 require a capability that the Debian package and the container image grant; otherwise run as root:  setcap cap_net_bind_service=p /usr/bin/maille  and, in a container, allow NET_BIND_SERVICE and privilege escalation", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w\nthis machine does not have that address; list its addresses with:  ip -brief address  and correct bind, signal_bind, admin or metrics", err)
	case errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("%w\nthe disk that holds %s is full; check it with:  df -h %s  or specify another directory with --data-dir", err, cfg.DataDir, cfg.DataDir)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w\nrun maille as a user that has permission, or specify another directory with --data-dir", err)
	}
	return err
}
