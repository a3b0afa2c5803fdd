package main

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"maille/mesh/filesystem"
	"maille/node/config"
)

// systemdMarker exists if systemd is the machine's service manager; see sd_booted(3).
const systemdMarker = "/run/systemd/system"

func meetingSetupCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "setup DOMAIN",
		Short: "Configure a new server for meetings over HTTPS, and start it",
		Long: `Write the configuration of a single server with the meeting service, HTTPS and a new API key, and start
the package's systemd service. Without --https-cert, the server obtains its certificate by ACME, and
thereby accepts the CA's terms of service. The setting flags of maille serve, such as --advertise, are
saved in the configuration.`,
		Example: "  maille meeting setup meet.example.org",
		Args:    oneArg("the server's host name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg := config.Default()
			cfg.HTTPS.Domain, cfg.Meetings.Enabled = args[0], true
			cfg.Keys = map[string]string{"meetings": rand.Text() + rand.Text()}
			if err := errors.Join(checkUnconfigured(file), applyFlags(&cfg, cmd.Flags())); err != nil {
				return err
			}
			if err := checkStartable(cmd, cfg); err != nil {
				return err
			}
			if err := writePrivateConfig(file, cfg); err != nil {
				return fmt.Errorf("%w; run this as root, or specify another file with -c", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "The configuration is in %s.\n", file)
			if err := startService(cmd, file); err != nil {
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

// checkUnconfigured accepts a missing file, and one that sets nothing, such as the package's sample.
func checkUnconfigured(file string) error {
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	written, err := config.Read(file)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; run this as root", err)
	case err != nil || len(bytes.TrimSpace(written.Text())) > 0:
		return fmt.Errorf("%s is already in use and was not changed; set https.domain and meetings.enabled in it, and restart the node", file)
	}
	return nil
}

// writePrivateConfig replaces file with one that only its owner can read. The systemd unit adds the node's group.
func writePrivateConfig(file string, cfg config.Config) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
		return err
	}
	text := fmt.Appendf(nil, "# For a description of every setting, run:  maille config sample\n%s", cfg.Text())
	return filesystem.WriteFile(file, text, 0o600)
}

// startService starts the package's service, or says how to run the node without it.
func startService(cmd *cobra.Command, file string) error {
	if _, err := os.Stat(systemdMarker); err != nil || file != installedConfig {
		fmt.Fprintf(cmd.OutOrStdout(), "Start the server with:  maille serve -c %s\n", file)
		return nil
	}
	if out, err := exec.CommandContext(cmd.Context(), "systemctl", "enable", "--now", "maille").CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl enable --now maille: %w\n%sfix the cause that `journalctl -u maille` shows, and repeat that command", err, out)
	}
	fmt.Fprintln(cmd.OutOrStdout(), "The server is running. If browsers cannot reach it, run:  maille doctor")
	return nil
}
