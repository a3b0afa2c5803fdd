// Command maille runs and operates the nodes of a distributed WebRTC SFU for video meetings. Each subcommand has its
// own file; the node itself is implemented in package node.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
)

func main() {
	debug.SetTraceback("single") // Go disables tracebacks for binaries with capabilities, as in the container image
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal terminates the process immediately
	cmd := root()
	cmd.SetArgs(withVerb(os.Args))
	err := cmd.ExecuteContext(ctx)
	stop()
	exit, other := errors.AsType[exitCode](err)
	if err != nil && !other {
		fmt.Fprintln(os.Stderr, "maille:", escapeLines(err.Error()))
		exit = 1
	}
	os.Exit(int(exit))
}

// exitCode is returned by a command that has already reported its failure. All other errors exit with 1.
type exitCode int

func (e exitCode) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

func root() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "maille",
		Short: "A self-hosted, LiveKit-compatible distributed WebRTC SFU for video meetings",
		Long: `maille runs SFU nodes in every region. Nodes discover each other by gossip, elect a
leader that places rooms, and relay tracks node to node over QUIC, so that one
meeting spans regions with each participant attached to the nearest node.

Start with:  maille dev`,
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	cmd.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return fmt.Errorf("%w; for usage, run:  %s --help", err, c.CommandPath())
	})
	addCommands(cmd)
	return cmd
}

// oneArg requires exactly one argument. Its error shows the command's example.
func oneArg(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			return nil
		}
		return fmt.Errorf("%s needs %s; try:  %s", cmd.CommandPath(), what, strings.TrimSpace(cmd.Example))
	}
}
