package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/mesh"
	"maille/node"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/meet"
	"maille/node/minutes"
	"maille/node/minutes/localmodel"
	"maille/node/subtitles"
	"maille/node/subtitles/engine"
)

// portStep is the port offset between consecutive nodes. It keeps the last digit of each port the same on all nodes.
const portStep = 10

// maxDevRegions keeps the ports of all nodes below 7946, the first node's gossip port.
const maxDevRegions = 6

// The ingress ports of the first node. They avoid RTMP's port 1935, which a local media server may be using.
const (
	devSRTPort  = 7886
	devRTMPPort = 7887
)

func devCommand() *cobra.Command {
	var (
		file              string
		webhooks, regions []string
		loudest           uint32
		verbose           bool
	)
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local mesh with one node per region and development keys",
		Long: `Run a complete mesh on this machine, with one node per region. It accepts the API key "devkey"
with the default secret "secret".

A configuration file can contain the settings that all nodes share: webhook, room, keys, record,
turn, audit and so on (see maille config sample). Environment variables such as
MAILLE_WEBHOOK_URLS override the file.

Next steps:  maille help try, maille help app`,
		Example: `  maille dev
  maille dev --webhook http://127.0.0.1:3000/webhook    # send room events to your app
  maille dev -c app.yaml --regions paris,lyon`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			common, err := devConfig(file, webhooks)
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("loudest") {
				common.Room.Loudest = loudest
			}
			return dev(cmd.Context(), cmd.OutOrStdout(), common, regions, verbose)
		},
	}
	cmd.Flags().StringVarP(&file, "config", "c", "", "configuration file (YAML) with settings that all nodes share")
	cmd.Flags().StringArrayVar(&webhooks, "webhook", nil, "URL that receives room events as signed LiveKit webhooks; can be repeated")
	cmd.Flags().StringSliceVar(&regions, "regions", []string{"paris", "lyon", "marseille"}, "regions, one node each")
	cmd.Flags().Uint32Var(&loudest, "loudest", config.Default().Room.Loudest, "number of simultaneous speakers to forward, or 0 for all")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "log node activity")
	return cmd
}

func devConfig(file string, webhooks []string) (config.Config, error) {
	cfg, err := config.Load(file)
	if err == nil {
		err = cfg.CheckDev()
	}
	if err != nil {
		return cfg, err
	}
	cfg.Webhook.URLs = append(cfg.Webhook.URLs, webhooks...)
	cfg.Cluster, cfg.Dev, cfg.Meetings.Enabled = "dev", true, true
	cfg.Bind, cfg.Advertise = "127.0.0.1", "127.0.0.1"
	cfg.Ingress.RTMP, cfg.Ingress.SRT = cmp.Or(cfg.Ingress.RTMP, devRTMPPort), cmp.Or(cfg.Ingress.SRT, devSRTPort)
	if cfg.Record.Dir == "" {
		cfg.Record.Dir = filepath.Join(os.TempDir(), "maille-recordings") // data_dir is deleted on exit
	}
	if len(cfg.GossipKeys) == 0 {
		cfg.GossipKeys = config.Keyring{make([]byte, 32)}
		_, err = rand.Read(cfg.GossipKeys[0])
	}
	return cfg, err
}

// dev runs the mesh until ctx is done.
func dev(ctx context.Context, out io.Writer, common config.Config, regions []string, verbose bool) error {
	if len(regions) == 0 || len(regions) > maxDevRegions {
		return fmt.Errorf("--regions takes 1 to %d names, such as --regions paris,lyon,marseille", maxDevRegions)
	}
	level := common.Level()
	if common.LogLevel == config.Default().LogLevel && !verbose {
		level = slog.LevelWarn
	}
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	dir, err := os.MkdirTemp("", "maille-dev-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fmt.Fprintf(out, "maille dev: %d nodes, dev keys, on this machine only\n\n", len(regions))
	tuneHeap(common)
	findModels().fill(&common.Transcribe)
	run, cancel := context.WithCancel(ctx)
	m := &devMesh{common: common, regions: regions, dir: dir, log: log}
	defer m.close()
	defer cancel()
	if err := m.open(); err != nil {
		return err
	}
	errs := m.run(run)
	if err := announce(ctx, out, common, m.initialNodes()); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		fmt.Fprintln(out, "\nstopping: notifying clients and shutting down the nodes")
		return nil
	case err := <-errs:
		return err
	}
}

func devNodeConfig(cfg config.Config, i int, regions []string, dir string) config.Config {
	cfg.Name, cfg.Region = regions[i], regions[i]
	for _, port := range []*int{
		&cfg.Ports.Signal, &cfg.Ports.MediaTCP, &cfg.Ports.MediaUDP, &cfg.Ports.Link, &cfg.Ports.Cluster, &cfg.Ports.Gossip,
		&cfg.TURN.UDP, &cfg.TURN.TCP, &cfg.TURN.TLS, &cfg.SIP.Port, &cfg.SIP.TLS, &cfg.Ingress.RTMP, &cfg.Ingress.SRT,
	} {
		if *port != 0 { // 0 means disabled
			*port += i * portStep
		}
	}
	cfg.Admin = fmt.Sprintf("127.0.0.1:%d", defaultAdminPort+i*portStep)
	cfg.DataDir = filepath.Join(dir, regions[i])
	if cfg.Audit.Dir != "" { // nodes cannot share an audit log, because its lines form a hash chain
		cfg.Audit.Dir = filepath.Join(cfg.Audit.Dir, regions[i])
	}
	cfg.BootstrapExpect = len(regions)
	for j := range regions {
		if j != i {
			cfg.Seeds = append(cfg.Seeds, fmt.Sprintf("127.0.0.1:%d", config.Default().Ports.Gossip+j*portStep))
		}
	}
	return cfg
}

// readyTimeout limits how long a new mesh may take to elect a leader and open its links.
const readyTimeout = 30 * time.Second

// announce waits until gossip, Raft and links are ready, and prints a line for each. It then prints the page URLs, the
// webhook URLs and a token.
func announce(ctx context.Context, out io.Writer, cfg config.Config, nodes []*node.Node) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	first := nodes[0]
	for _, step := range []struct {
		what string
		wait func(context.Context, int) (string, error)
	}{
		{"gossip", first.WaitMembers},
		{"raft  ", first.WaitLeader},
		{"links ", first.WaitLinks},
	} {
		line, err := step.wait(ctx, len(nodes))
		if errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("%s not ready after %s: %s; run with --verbose to see why", strings.TrimSpace(step.what), readyTimeout, line)
		}
		if err != nil {
			return nil // stopped while starting
		}
		fmt.Fprintf(out, "  %s  ready: %s\n", step.what, line)
	}
	fmt.Fprintln(out)
	for _, n := range nodes { // include the region, because on one machine all regions are equally near
		fmt.Fprintf(out, "  %-12s %s/r/standup#region=%s\n", n.Region(), strings.Replace(n.SignalURL(), "ws", "http", 1), url.QueryEscape(n.Region()))
	}
	for i, hook := range cfg.Webhook.URLs {
		if i == 0 {
			fmt.Fprintf(out, "\nRoom events are sent to these webhooks, signed with the API key %s:\n", cfg.WebhookKey())
		}
		fmt.Fprintf(out, "  %s\n", hook)
	}
	if !subtitles.Enabled(cfg.Transcribe) {
		fmt.Fprintf(out, "\nSubtitles are off. To turn them on:  %s\n", engine.InstallCommand)
	}
	if !minutes.Enabled(cfg.Transcribe.Minutes) {
		fmt.Fprintf(out, "\nMinutes are off. To turn them on:  %s\n", localmodel.InstallCommand)
	}
	token, err := auth.Mint(auth.DevKey, cfg.APIKeys()[auth.DevKey], &auth.Claims{
		Identity: "ann", Video: &auth.Grants{RoomJoin: true, Room: "standup"},
	}, auth.DefaultTTL)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, `
Open one of these pages to join. From the page you can add a guest in another region, or stop a node mid-meeting.
Meetings with invitations and a waiting room:  %s
LiveKit clients: url %s, key %s, secret %s. A token for ann in room standup:

  %s

Inspect the mesh:  maille status        Inspect a room:  maille room show standup
Stop with Ctrl-C.
`, strings.Replace(first.SignalURL(), "ws", "http", 1)+meet.HomePath, first.SignalURL(), auth.DevKey, cfg.APIKeys()[auth.DevKey], token)
	return nil
}

func explainDevPort(err error) error {
	if used, ok := errors.AsType[*mesh.PortInUseError](err); ok {
		return fmt.Errorf("%w: is another `maille dev` running? Stop it, or find the process that uses the port with:  ss -lpn 'sport = :%s'", err, used.Port())
	}
	return err
}
