package main

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"maille/mesh/filesystem"
	"maille/node/config"
	"maille/node/https/certificate"
)

func meetingSetupCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "setup DOMAIN",
		Short: "Configure a new server for meetings over HTTPS, and start it",
		Long: `Write the configuration of a single server with the meeting service, HTTPS and a new API key, and start
the package's systemd service. Without --https-cert, the server obtains its certificate by ACME, and
thereby accepts the CA's terms of service. The setting flags of maille serve, such as --advertise, are
saved in the configuration. Until you edit that file, you can repeat the command with other arguments.`,
		Example: "  maille meeting setup meet.example.org --https-redirect-port 80 --https-hsts-days 365",
		Args:    oneArg("the server's host name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := meetingConfig(cmd, file, args[0])
			if err != nil {
				return err
			}
			if err := writePrivateConfig(file, cfg); err != nil {
				return fmt.Errorf("%w; run this as root, or specify another file with -c", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "The configuration is in %s.\n", file)
			if err := startService(cmd, file, cfg); err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), "To create a meeting, run:  maille meeting create")
			return nil
		},
	}
	configFlags(cmd.Flags())
	cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Hidden = true })
	cmd.Flags().StringVarP(&file, "config", "c", installedConfig, "configuration file to write; only the default one starts the service")
	return cmd
}

// meetingConfig returns a configuration with which the server can start.
func meetingConfig(cmd *cobra.Command, file, domain string) (cfg config.Config, err error) {
	cfg = config.Default()
	cfg.HTTPS.Domain, cfg.Meetings.Enabled = domain, true
	if cfg.Keys, err = replaceableKeys(file); len(cfg.Keys) == 0 {
		cfg.Keys = map[string]string{"meetings": rand.Text() + rand.Text()}
	}
	if err = cmp.Or(err, applyFlags(&cfg, cmd.Flags()), cfg.MakePathsAbsolute()); err != nil {
		return cfg, err
	}
	if err := checkStartable(cmd, cfg); err != nil || cfg.HTTPS.Cert == "" || !usesService(file) {
		return cfg, err
	}
	if _, err := certificate.Read(cfg.HTTPS.Cert, cfg.HTTPS.Key); err != nil {
		return cfg, fmt.Errorf("--https-cert and --https-key: %w", err)
	}
	return cfg, checkServiceCanRead(cmd.Context(), cfg.HTTPS.Cert, cfg.HTTPS.Key)
}

// setupHeader is the first line of a file that this command writes. Its checksum shows whether the rest has been edited.
func setupHeader(body []byte) string {
	return fmt.Sprintf("# Written by maille meeting setup (%08x). For a description of every setting, run:  maille config sample", crc32.ChecksumIEEE(body))
}

// replaceableKeys accepts a missing file, one that sets nothing, such as the package's sample, and the result of an earlier
// run, whose API keys it returns.
func replaceableKeys(file string) (map[string]string, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%w; run this as root", err)
	}
	header, body, _ := bytes.Cut(text, []byte("\n"))
	written, err := config.Read(file)
	if err != nil || string(header) != setupHeader(body) && len(bytes.TrimSpace(written.Text())) > 0 {
		return nil, fmt.Errorf("%s has your own settings and was not changed; set https.domain and meetings.enabled in it, and restart the node", file)
	}
	return written.Keys, nil
}

// writePrivateConfig replaces file with one that only its owner can read. The systemd unit adds the node's group.
func writePrivateConfig(file string, cfg config.Config) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
		return err
	}
	body := cfg.Text()
	return filesystem.WriteFile(file, fmt.Appendf(nil, "%s\n%s", setupHeader(body), body), 0o600)
}

// startService starts the package's service, or says how to run the node without it.
func startService(cmd *cobra.Command, file string, cfg config.Config) error {
	if !usesService(file) {
		fmt.Fprintln(cmd.OutOrStdout(), "Start the server with: ", startCommand(file))
		return nil
	}
	fmt.Fprintln(cmd.OutOrStdout(), "Starting the server, and waiting for its certificate.")
	if err := restartService(cmd.Context(), cfg); err != nil {
		return err
	}
	fmt.Fprintln(cmd.OutOrStdout(), "The server is running. If browsers cannot reach it, run:  maille doctor")
	return nil
}
