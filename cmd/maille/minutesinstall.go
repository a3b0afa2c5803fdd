package main

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"maille/node/minutes/localmodel"
)

func minutesInstallCommand() *cobra.Command {
	var from, dir string
	cmd := &cobra.Command{
		Use:   "install",
		Short: "Download and set up the minutes model on this machine",
		Long: `Download a language model and its runtime (6.3 GB, each file pinned by its SHA-256), and convert
them (3.9 GB). It needs Linux on x86-64, and neither Python, Docker nor a GPU. It first checks the CPU,
the memory and the disk space, and does nothing if the installation is up to date. Run it as root for
a packaged server. From their next start, maille dev and maille serve write minutes with the model,
unless transcribe.minutes.url or transcribe.minutes.regions is set. To remove it, delete its directory.

` + localmodel.Product.Licences,
		Example: "  maille minutes install\n" +
			"  maille minutes install --from /media/usb/minutes    # on a closed network",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := cmd.OutOrStdout()
			err := localmodel.Install(cmd.Context(), out, from, cmp.Or(dir, localmodel.Product.DefaultDir()))
			if err != nil {
				return err
			}
			fmt.Fprintln(out, "The minutes model is installed, and has passed a test.")
			if dir != "" {
				fmt.Fprintf(out, "Set transcribe.minutes.model_dir to %s.\n", dir)
			}
			fmt.Fprintln(out, "Restart maille dev or the node (systemctl restart maille) to use it. They also "+
				"need the speech engine or a speech server.")
			return nil
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "take the files from a directory of maille minutes download")
	cmd.Flags().StringVar(&dir, "dir", "",
		"where to install (default /var/lib/maille-minutes for root, and maille/minutes in another user's cache)")
	return cmd
}

func minutesDownloadCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "download DIRECTORY",
		Short: "Download the minutes model for a server on a closed network",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := localmodel.Download(cmd.Context(), cmd.OutOrStdout(), args[0]); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Copy %s to the server, and run there:  %s --from DIRECTORY\n", args[0],
				localmodel.InstallCommand)
			return nil
		},
	}
}
