package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"maille/node/cutover"
	cutoverpb "maille/proto/cutover"
	"maille/proto/meshrpc"
)

func cutoverCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cutover",
		Short: "Move rooms from a LiveKit deployment gradually, or back",
		Long: `With cutover.url, the nodes stand in front of a LiveKit deployment and serve only the rooms that
you select. A running room never changes sides.`,
	}
	cmd.AddCommand(cutoverSetCommand(), cutoverStatusCommand())
	return cmd
}

func cutoverSetCommand() *cobra.Command {
	rule := new(cutoverpb.Rule)
	cmd := adminCommand(&cobra.Command{
		Use:   "set",
		Short: "Select the new rooms that maille serves",
		Long: `Replace the whole rule, on all nodes. maille serves a new room if the share, a pattern or a scope
selects it, and LiveKit serves all others. --share 0 alone is the rollback.`,
		Example: "  maille cutover set --share 0 --room 'pilot-*'\n  maille cutover set --share 10\n  maille cutover set --share 0",
		Args:    cobra.NoArgs,
	}, func(ctx context.Context, c meshrpc.AdminClient, _ []string) (*cutoverpb.Rule, error) {
		return c.SetCutover(ctx, rule)
	}, func(w io.Writer, _ []string, res *cutoverpb.Rule) error {
		_, err := fmt.Fprintf(w, "maille now serves %s; running rooms stay where they are\n", cutover.Describe(res))
		return err
	})
	cmd.Flags().Uint32Var(&rule.Share, "share", 0, "`percent` of the new rooms, from 0 to 100")
	cmd.Flags().StringArrayVar(&rule.Rooms, "room", nil, "also the rooms whose name matches this `pattern`, in which * is any text; repeatable")
	cmd.Flags().StringArrayVar(&rule.Scopes, "scope", nil, "also the rooms of the scope with this `name`; repeatable")
	_ = cmd.MarkFlagRequired("share") // the flag exists
	return cmd
}

func cutoverStatusCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:   "status",
		Short: "Compare both sides, and show when LiveKit can be turned off",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c meshrpc.AdminClient, _ []string) (*cutoverpb.Status, error) {
		return c.CutoverStatus(ctx, new(cutoverpb.StatusRequest))
	}, func(w io.Writer, _ []string, res *cutoverpb.Status) error { return printCutover(w, res) })
}

func printCutoverSummary(w io.Writer, s *cutoverpb.Summary) {
	theirs := fmt.Sprintf("%d on LiveKit", s.LivekitRooms)
	if !s.LivekitAnswers {
		theirs = fmt.Sprintf("%d assigned to LiveKit, which does NOT answer", s.LivekitRooms)
	}
	fmt.Fprintf(w, "cutover: maille serves %s\nrooms: %d on maille, %s\n", cutover.Describe(s.Rule), s.MailleRooms, theirs)
	if s.SplitRooms > 0 {
		fmt.Fprintf(w, "SPLIT: %d of them run on both sides, because something bypasses the nodes\n", s.SplitRooms)
	}
	if s.CanTurnOff {
		fmt.Fprintln(w, "LiveKit can be turned off: first point any agent worker that still uses it at the nodes, and remove cutover.url from all nodes")
	} else {
		fmt.Fprintf(w, "LiveKit is still needed; waiting for %s\n", strings.Join(s.WaitingFor, ", "))
	}
}

func printCutover(w io.Writer, s *cutoverpb.Status) error {
	printCutoverSummary(w, s.Summary)
	fmt.Fprintf(w, "\nrequests through the running nodes since they started, with LiveKit at %s\n", s.Url)
	err := table(w, "SIDE JOINS FAILED ANSWER RECONNECTIONS FAILED API-CALLS FAILED", func(row func(...any)) {
		side := func(name string, t *cutoverpb.Traffic) {
			meanMs := 1000 * t.AnswerSeconds / float64(max(t.Joins-t.FailedJoins, 1))
			row(name, t.Joins, countWithShare(t.FailedJoins, t.Joins), rtt(meanMs), t.Reconnections,
				countWithShare(t.FailedReconnections, t.Reconnections), t.ApiCalls, countWithShare(t.ApiErrors, t.ApiCalls))
		}
		side("maille", s.Maille)
		side("livekit", s.Livekit)
	})
	fmt.Fprintf(w, "\nrefused because the side was in doubt: %d\n", s.Refused)
	fmt.Fprintf(w, "agent workers: %d on the nodes, %d of them also registered with LiveKit\n", s.Workers, s.SharedWorkers)
	for _, warning := range s.Warnings {
		fmt.Fprintln(w, "warning:", warning)
	}
	return err
}

func countWithShare(n, of uint64) string {
	if n == 0 {
		return "0"
	}
	return fmt.Sprintf("%d (%.1f%%)", n, 100*float64(n)/float64(of))
}
