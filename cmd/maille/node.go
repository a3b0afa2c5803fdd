package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"

	"maille/mesh/view"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

func nodeCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "node", Short: "Add, drain, reload and remove nodes, and change their log level"}
	cmd.AddCommand(nodeTokenCommand(), nodeJoinCommand(), drainCommand(), undrainCommand(), removeCommand(), reloadCommand(), logLevelCommand())
	return cmd
}

// progressInterval is how often drain --wait polls the number of remaining clients.
const progressInterval = time.Second

func drainCommand() *cobra.Command {
	var a adminFlags
	var wait, yes bool
	cmd := &cobra.Command{
		Use:   "drain [NODE]",
		Short: "Move a node's clients to other nodes and stop accepting new ones",
		Long: `Move a node's clients to other nodes, a few at a time, while their meetings continue. Some, such
as outbound calls, cannot move. Other nodes get copies of the meetings' data on its disk.

The node accepts no new clients until it is undrained or restarted. NODE defaults to the node at
--admin, which needs an operator certificate to drain another.`,
		Example: "  maille node drain paris-1 --wait",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.call(cmd.Context(), func(ctx context.Context, c meshrpc.AdminClient) error {
				return confirmDrain(ctx, c, first(args), yes, cmd.InOrStdin(), cmd.ErrOrStderr())
			}); err != nil {
				return err
			}
			req := &adminpb.DrainRequest{Node: first(args)}
			for before, copying := uint32(0), false; ; {
				var res *adminpb.DrainResponse
				err := a.call(cmd.Context(), func(ctx context.Context, c meshrpc.AdminClient) (err error) {
					res, err = c.Drain(ctx, req)
					return err
				})
				if err != nil {
					return err
				}
				if a.asJSON && (res.Ended || !wait) {
					if err := printJSON(cmd.OutOrStdout(), res); err != nil || !wait {
						return err
					}
				}
				if !a.asJSON && (res.Participants != before || res.Ended || !wait) {
					fmt.Fprintf(cmd.OutOrStdout(), "%s is draining, %d participants remaining\n", res.Node, res.Participants)
				}
				if res.Files > 0 && !res.Ended && !copying {
					fmt.Fprintf(cmd.ErrOrStderr(), "%s is copying %d recordings, transcripts, chats or files to other nodes\n", res.Node, res.Files)
					copying = true
				}
				switch before = res.Participants; {
				case res.Ended && before > 0:
					return fmt.Errorf("%d participants remain on %s because no other node can accept them; `maille status` shows why, and `maille node undrain %s` cancels the drain", before, res.Node, res.Node)
				case res.Ended && res.Files > 0:
					return fmt.Errorf("%d recordings, transcripts, chats or files exist only on %s, so keep its disk; it can be restarted, and `maille status` shows why no other node takes them", res.Files, res.Node)
				case res.Ended || !wait:
					return nil
				}
				select {
				case <-cmd.Context().Done():
					return fmt.Errorf("interrupted; %s continues to drain", res.Node)
				case <-time.After(progressInterval):
				}
			}
		},
	}
	a.register(cmd)
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the participants have moved and other nodes have copies of all files, or fail if that is impossible")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation, even if this is the last node that accepts participants")
	return cmd
}

// confirmDrain warns before draining the last node that accepts participants, and returns an error if the user
// declines. It only prompts on a terminal; scripts get the warning and continue.
func confirmDrain(ctx context.Context, c meshrpc.AdminClient, name string, yes bool, in io.Reader, out io.Writer) error {
	s, err := c.Status(ctx, new(adminpb.StatusRequest))
	if err != nil {
		return err
	}
	if name == "" {
		name = s.Self
	}
	open := slices.ContainsFunc(s.Nodes, func(n *adminpb.NodeStatus) bool {
		return n.Name != name && n.State == view.Serving.String() && !n.Stale && !n.Silent
	})
	if yes || open || len(s.Nodes) == 0 {
		return nil
	}
	fmt.Fprintf(out, "%s is the last node that accepts participants. While it is draining, no one can join a meeting.\n", name)
	if file, ok := in.(*os.File); !ok || !isatty.IsTerminal(file.Fd()) {
		return nil
	}
	fmt.Fprint(out, "Drain it anyway? [y/N] ")
	answer, err := bufio.NewReader(io.LimitReader(in, 16)).ReadString('\n')
	if err == nil && strings.EqualFold(strings.TrimSpace(answer), "y") {
		return nil
	}
	return fmt.Errorf("%s was not drained; undrain another node first:  maille node undrain NODE", name)
}

func undrainCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:     "undrain [NODE]",
		Short:   "Let a drained node accept new clients again",
		Example: "  maille node undrain paris-1",
		Args:    cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.DrainResponse, error) {
		return c.Drain(ctx, &adminpb.DrainRequest{Node: first(args), Undrain: true})
	}, func(w io.Writer, _ []string, res *adminpb.DrainResponse) error {
		_, err := fmt.Fprintf(w, "%s is accepting new participants again\n", res.Node)
		return err
	})
}

func first(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}

func removeCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a permanently lost node from the cluster",
		Long: `Remove a permanently lost node, so that it no longer counts towards the quorum. Nodes that are stopped
cleanly leave on their own, but a voter only if three would remain. Any other node is removed
automatically after a day offline, if there is a quorum.`,
		Example: "  maille node remove paris-1",
		Args:    oneArg("the name of a node"),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.RemoveResponse, error) {
		return c.Remove(ctx, &adminpb.RemoveRequest{Node: args[0]})
	}, func(w io.Writer, args []string, _ *adminpb.RemoveResponse) error {
		_, err := fmt.Fprintf(w, "removed %s\n", args[0])
		return err
	})
}

func logLevelCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:     "log-level LEVEL [NODE]",
		Short:   "Set a node's log level until it restarts or reloads: debug, info, warn or error",
		Example: "  maille node log-level debug paris-1",
		Args:    cobra.RangeArgs(1, 2),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.SetLogLevelResponse, error) {
		return c.SetLogLevel(ctx, &adminpb.SetLogLevelRequest{Level: args[0], Node: first(args[1:])})
	}, func(w io.Writer, args []string, _ *adminpb.SetLogLevelResponse) error {
		_, err := fmt.Fprintf(w, "log level set to %s\n", args[0])
		return err
	})
}
