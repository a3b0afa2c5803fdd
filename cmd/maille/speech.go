package main

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"maille/node/subtitles/engine"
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
		Long: `Download the speech models and their runtime (6.5 GB, each file pinned by its SHA-256), and convert
them (1.9 GB). It needs Python 3.11 to 3.14, and neither Docker nor a GPU. It first checks the CPU,
the disk space and Python, and does nothing if the installation is up to date. Run it as root for a
packaged server. From their next start, maille dev and maille serve run the engine, unless
transcribe.url or transcribe.regions is set. To remove it, delete its directory.

` + engine.Product.Licences,
		Example: "  maille speech install\n  maille speech install --from /media/usb/speech    # on a closed network",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := cmd.OutOrStdout()
			err := engine.Install(cmd.Context(), out, from, cmp.Or(dir, engine.Product.DefaultDir()))
			if err != nil {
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
