package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"maille/node/config"
	"maille/node/transcribe/engine"
)

func speechCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "speech", Short: "Install the speech engine for subtitles and transcripts"}
	cmd.AddCommand(speechInstallCommand(), speechDownloadCommand())
	return cmd
}

func speechInstallCommand() *cobra.Command {
	var from, dir string
	cmd := &cobra.Command{
		Use:   "install",
		Short: "Download and set up the speech engine on this machine",
		Long: `Download a speech model and its engine (2.6 GB, each file pinned by its SHA-256), and convert them
(750 MB). It needs Python 3.11 to 3.14, and neither Docker nor a GPU. Run it as root for a packaged
server. From their next start, maille dev and maille serve run the engine, unless transcribe.url or
transcribe.regions is set. To remove it, delete its directory.

` + engine.Licences,
		Example: "  maille speech install\n  maille speech install --from /media/usb/speech    # on a closed network",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := cmd.OutOrStdout()
			if err := engine.Install(cmd.Context(), out, from, cmp.Or(dir, engine.DefaultDir())); err != nil {
				return err
			}
			fmt.Fprintln(out, "The speech engine is installed, and has passed a test.")
			if dir != "" {
				fmt.Fprintf(out, "Set transcribe.engine_dir to %s.\n", dir)
			}
			fmt.Fprintln(out, "Restart maille dev or the node (systemctl restart maille) to turn on subtitles.")
			return nil
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "take the files from a directory of maille speech download")
	cmd.Flags().StringVar(&dir, "dir", "",
		"where to install (default /var/lib/maille-speech for root, and maille/speech in another user's cache)")
	return cmd
}

func speechDownloadCommand() *cobra.Command {
	var platform string
	cmd := &cobra.Command{
		Use:   "download DIRECTORY",
		Short: "Download the speech engine for a server on a closed network",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := engine.Download(cmd.Context(), cmd.OutOrStdout(), platform, args[0]); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Copy %s to the server, and run there:  %s --from DIRECTORY\n", args[0],
				engine.InstallCommand)
			return nil
		},
	}
	cmd.Flags().StringVar(&platform, "platform", "linux/amd64",
		"the server's: linux/amd64, linux/arm64 or darwin/arm64")
	return cmd
}

// localSpeech is the speech engine of this process. The zero value stands for none.
type localSpeech struct {
	engine   *engine.Engine
	url, key string
}

// startSpeech starts the engine if it is installed and no speech server is configured.
func startSpeech(t config.Transcribe, log *slog.Logger) (s localSpeech, err error) {
	dir := engine.Find(t.EngineDir)
	if dir == "" && !t.Enabled() && (t.EngineDir != "" || t.Minutes.Enabled()) {
		log.Warn("subtitles and minutes are off, because no speech engine is installed",
			"dir", cmp.Or(t.EngineDir, engine.DefaultDir()), "fix", engine.InstallCommand)
	}
	if t.Enabled() || dir == "" {
		return s, nil
	}
	s.engine = engine.Start(dir, log)
	if s.url, s.key, err = s.engine.Listen(); err != nil {
		s.close()
		return localSpeech{}, fmt.Errorf("start the speech engine: %w", err)
	}
	return s, nil
}

// The engine works on one request at a time, and a second one keeps it busy.
const engineConcurrency = 2

// configure makes the engine the speech server of nodes in the given regions.
func (s localSpeech) configure(t config.Transcribe, regions ...string) config.Transcribe {
	if s.engine == nil || t.Enabled() {
		return t
	}
	t.Key, t.Concurrency, t.Regions = s.key, cmp.Or(t.Concurrency, engineConcurrency), make(map[string]string)
	for _, region := range regions {
		t.Regions[region] = s.url
	}
	return t
}

type loader = func(context.Context) (config.Config, error)

// reloading applies configure to what load returns, so that a reload does not see a change. load may be nil.
func (s localSpeech) reloading(load loader, region string) loader {
	if load == nil {
		return nil
	}
	return func(ctx context.Context) (config.Config, error) {
		cfg, err := load(ctx)
		cfg.Transcribe = s.configure(cfg.Transcribe, region)
		return cfg, err
	}
}

func (s localSpeech) close() {
	if s.engine != nil {
		s.engine.Close()
	}
}
