package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"maille/cmd/maille/doctor"
	"maille/mesh"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/egress/compose"
	"maille/node/https/certificate"
	"maille/node/util/ffmpeg"
	"maille/node/web/effects"
)

func doctorCommand() *cobra.Command {
	var file string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check DNS, ports, certificates, clock, buffers, encryption, ffmpeg and sign-in on this machine",
		Long: `Check whether this machine is fit to run a node, and say what to fix. Run it before or after the node
has started, with the configuration and flags of maille serve. It changes nothing, and exits with 1
if a check fails.`,
		Example: "  maille doctor\n  maille doctor -c livekit.yaml --https-domain meet.example.org",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := os.Stat(installedConfig); file == "" && os.Getenv(config.FileEnv) == "" && !os.IsNotExist(err) {
				file = installedConfig
			}
			cfg, err := loadConfig(file, cmd.Flags())
			if err != nil && file == "" && nodeAnswers(cmd.Context(), fmt.Sprint("127.0.0.1:", defaultAdminPort)) {
				fmt.Fprintln(cmd.ErrOrStderr(),
					"A node is running, and there is no configuration. Checking maille dev.")
				cfg, err = devConfig("", nil)
				cfg = devNodeConfig(cfg, 0, []string{"paris"}, os.TempDir())
			}
			if err != nil {
				return err
			}
			findModels().fill(&cfg.Transcribe)
			findings := doctor.Examine(cmd.Context(), cfg, thisMachine(cmd.Context(), cfg))
			if h := cfg.HTTPS; usesService(file) {
				if err := checkServiceCanRead(cmd.Context(), h.Cert, h.Key); err != nil {
					findings = append(findings, doctor.Finding{Check: "certificate", Status: doctor.Failed, Text: err.Error()})
				}
			}
			if asJSON {
				err = json.NewEncoder(cmd.OutOrStdout()).Encode(map[string]any{"findings": findings})
			} else {
				printFindings(cmd.OutOrStdout(), findings)
			}
			if err == nil && slices.ContainsFunc(findings, func(f doctor.Finding) bool { return f.Status == doctor.Failed }) {
				return exitCode(1)
			}
			return err
		},
	}
	cmd.Flags().StringVarP(&file, "config", "c", "", "configuration file (default $"+config.FileEnv+" as for maille serve, or "+installedConfig+", if it exists)")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	configFlags(cmd.Flags())
	liveKitFlags(cmd.Flags())
	return cmd
}

func thisMachine(ctx context.Context, cfg config.Config) doctor.Machine {
	return doctor.Machine{
		Now: time.Now(), Net: mesh.OS, ReadFile: os.ReadFile, ReadCertificate: certificate.Read,
		Synchronised: doctor.ClockSynchronised, Running: nodeAnswers(ctx, cfg.Admin), Peers: len(cluster.RememberedPeers(cfg.DataDir)),
		Lookup: func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		},
		Effects: effects.Included(),
		FFmpeg: func(ctx context.Context) error {
			forIngress := ffmpeg.Encoder.Named("libx264", "libvpx", "libopus")
			if err := ffmpeg.Require(ctx, append(compose.Components(), forIngress...)); err != nil {
				return err
			}
			return compose.CheckAV1(ctx)
		},
	}
}

// nodeAnswers reports whether a node serves the admin address. LiveKit's server often has its metrics on the same port,
// and answers any path there, but not with this body.
func nodeAnswers(ctx context.Context, admin string) bool {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+admin+"/livez", nil)
	if err != nil {
		return false
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 8))
	return string(body) == "ok\n"
}

func printFindings(out io.Writer, findings []doctor.Finding) {
	for _, f := range findings {
		fmt.Fprintf(out, "%-8s %-12s %s\n", f.Status, f.Check, escapeLines(f.Text))
		if f.Fix != "" {
			fmt.Fprintf(out, "%-21s fix: %s\n", "", f.Fix)
		}
	}
}
