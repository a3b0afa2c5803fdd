package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"maille/mesh/view"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

func statusCommand() *cobra.Command {
	var a adminFlags
	var watch, checkRestart, wait, all bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show nodes, regions, roles, rooms and links",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if wait {
				return awaitRestartSafe(cmd.Context(), cmd.OutOrStdout(), a)
			}
			req := &adminpb.StatusRequest{Summary: true, MostRooms: roomListLimit}
			if all || a.asJSON {
				req = new(adminpb.StatusRequest)
			}
			for {
				var s *adminpb.StatusResponse
				err := a.call(cmd.Context(), func(ctx context.Context, c meshrpc.AdminClient) (err error) {
					s, err = c.Status(ctx, req)
					return err
				})
				out := cmd.OutOrStdout()
				if watch && !a.asJSON {
					fmt.Fprint(out, clearScreen)
				}
				switch {
				case err != nil && !watch:
					return err
				case err != nil:
					fmt.Fprintln(out, err)
				case a.asJSON:
					err = printJSON(out, s)
				case all:
					err = printStatus(out, s)
				default:
					err = printOverview(out, s)
				}
				if err == nil && checkRestart && s.RestartRisk != "" {
					return exitRestartUnsafe
				}
				if !watch {
					return err
				}
				select {
				case <-cmd.Context().Done():
					return nil
				case <-time.After(watchInterval):
				}
			}
		},
	}
	a.register(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "list every node, room and problem, even in a large cluster")
	cmd.Flags().BoolVar(&watch, "watch", false, "refresh the output every 2 seconds")
	cmd.Flags().BoolVar(&checkRestart, "restart-safe", false, "exit with 0 only if any one node can be restarted now, and with 2 if not")
	cmd.Flags().BoolVar(&wait, "wait-restart", false, "wait until a restart is safe or, with fewer than three nodes, until they are all healthy")
	cmd.MarkFlagsMutuallyExclusive("watch", "restart-safe", "wait-restart")
	cmd.MarkFlagsMutuallyExclusive("json", "wait-restart")
	return cmd
}

// exitRestartUnsafe differs from 1, which means that the node did not answer.
const exitRestartUnsafe exitCode = 2

const (
	watchInterval = 2 * time.Second
	clearScreen   = "\x1b[H\x1b[2J" // ANSI: cursor home, erase screen
)

// table prints aligned columns. header has the column names, separated by spaces.
func table(w io.Writer, header string, rows func(row func(cells ...any))) error {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(tw, strings.ReplaceAll(header, " ", "\t"))
	rows(func(cells ...any) {
		for i, c := range cells {
			if i > 0 {
				fmt.Fprint(tw, "\t")
			}
			fmt.Fprint(tw, escape(fmt.Sprint(c)))
		}
		fmt.Fprintln(tw)
	})
	return tw.Flush()
}

func printHeader(w io.Writer, s *adminpb.StatusResponse) {
	leader := s.Leader
	if leader == "" {
		leader = "none"
	}
	quorum := "yes"
	if !s.Quorum {
		quorum = "NO: existing meetings continue, but new rooms cannot be committed"
	}
	if s.Closed {
		fmt.Fprintln(w, "NO ONE CAN JOIN: all running nodes are drained")
	}
	fmt.Fprintf(w, "as seen by %s   leader %s   quorum %s\n\n", s.Self, leader, quorum)
	if s.Cutover != nil {
		printCutoverSummary(w, s.Cutover)
		fmt.Fprintln(w)
	}
}

// printStatus prints every node, problem and room in s, and the links of the reporting node.
func printStatus(w io.Writer, s *adminpb.StatusResponse) error {
	printHeader(w, s)
	rafts := slices.ContainsFunc(s.Nodes, func(n *adminpb.NodeStatus) bool { return n.Raft != "none" })
	err := table(w, "NODE REGION STATE RAFT ROOMS CLIENTS TRACKS RTT UP SIGNALLING", func(row func(...any)) {
		for _, n := range s.Nodes {
			state := n.State
			switch {
			case n.Stale:
				state += " (unseen)"
			case rafts && n.Raft == "none" && n.Name != s.Self && n.State == view.Serving.String():
				state += " (unproven)" // has not presented a certificate, so placement ignores it
			}
			row(n.Name, n.Region, state, n.Raft, n.Rooms, n.Participants, n.Tracks, rtt(n.RttMs), uptime(n.UptimeMs), n.Signal)
		}
	})
	if err != nil {
		return err
	}
	printAdvice(w, s)
	fmt.Fprintln(w)
	if err := printRooms(w, s); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if len(s.Links) == 0 {
		fmt.Fprintln(w, "no links")
		return nil
	}
	return printLinks(w, s)
}

// printAdvice prints the problems and restart risks that an operator should know about before node maintenance.
func printAdvice(w io.Writer, s *adminpb.StatusResponse) {
	for _, p := range s.Problems {
		text := p.Text
		if p.Node != "" {
			text = p.Node + ": " + text
		}
		if p.Next != "" {
			text += "\n    " + p.Next
		}
		fmt.Fprintln(w, "  "+text)
	}
	emptied := slices.IndexFunc(s.Nodes, func(n *adminpb.NodeStatus) bool {
		return n.State == view.Draining.String() && n.Participants == 0 && n.RestartRisk == ""
	})
	switch {
	case s.RestartRisk == "":
		fmt.Fprintln(w, restartSafe+", one node at a time")
	case emptied >= 0:
		fmt.Fprintf(w, restartSafe+" for %s, which is drained; no other node now\n", s.Nodes[emptied].Name)
	default:
		fmt.Fprintf(w, "restart: NOT safe now: %s\n", s.RestartRisk)
	}
}

func media(lanes uint32) string {
	if lanes <= 1 {
		return "quic"
	}
	return fmt.Sprintf("quic*%d", lanes)
}

// printLinks prints one row for each link. Paired values are out/in. DEMAND is the bitrate of the requested tracks and
// LIMIT is the estimated path capacity, both in Mbit/s. LATE counts retransmitted packets that arrived too late. MEDIA
// shows the number of QUIC connections if there are several.
func printLinks(w io.Writer, s *adminpb.StatusResponse) error {
	fmt.Fprintf(w, "links from %s (paired values are out/in)\n", s.Self)
	err := table(w, "PEER RTT LOSS QUEUE DEMAND LIMIT MEDIA STREAMS BYTES REPAIRS LATE LOST", func(row func(...any)) {
		for _, l := range s.Links {
			if !l.Up {
				row(l.Peer, "DOWN", "-", "-", "-", "-", "-", "-", "-", "-", "-", "-")
				continue
			}
			row(l.Peer, rtt(l.RttMs), fmt.Sprintf("%.2f%%", l.Loss*100), fmt.Sprintf("%.1fms", l.QueueMs),
				mbits(l.DemandBps), mbits(l.EstimateBps), media(l.Lanes),
				fmt.Sprintf("%d/%d", l.StreamsOut, l.StreamsIn),
				humanize.Bytes(l.BytesOut)+"/"+humanize.Bytes(l.BytesIn),
				fmt.Sprintf("%d/%d", l.RepairsAnswered, l.RepairsAsked), l.RepairsLate, l.Lost)
		}
	})
	for _, l := range s.Links {
		if l.FecBytesOut > 0 || l.FecRecovered > 0 {
			fmt.Fprintf(w, "  forward error correction on the link to %s: %.0f%% parity now, %s sent, %d datagrams recovered\n",
				l.Peer, 100*l.FecRatio, humanize.Bytes(l.FecBytesOut), l.FecRecovered)
		}
		if len(l.Drops) > 0 {
			fmt.Fprintf(w, "  packets dropped on the link to %s: %s\n", l.Peer, drops(l.Drops))
		}
		if len(l.Refused) > 0 {
			fmt.Fprintf(w, "  tracks refused to %s: %s\n", l.Peer, drops(l.Refused))
		}
		if l.Excess > 0 {
			fmt.Fprintf(w, "  %s exceeded its retransmission request limit by %d packets\n", l.Peer, l.Excess)
		}
	}
	printLinkErrors(w, s)
	return err
}

// printLinkErrors prints the link counters that belong to no single link.
func printLinkErrors(w io.Writer, s *adminpb.StatusResponse) {
	if len(s.LinksRefused) > 0 {
		fmt.Fprintf(w, "  incoming link connections refused: %s\n", drops(s.LinksRefused))
	}
	if len(s.LinksUnsent) > 0 {
		fmt.Fprintf(w, "  link packets that the kernel refused to send: %s\n", drops(s.LinksUnsent))
	}
}

// mbits formats a bitrate; 0 means unknown.
func mbits(bps float64) string {
	if bps == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1fM", bps/1e6)
}

func serving(r *adminpb.RoomStatus) string {
	var out []string
	for _, s := range r.GetServing() {
		out = append(out, s.Region+":"+strings.Join(s.Nodes, "+"))
	}
	return strings.Join(out, " ")
}

func rtt(ms float64) string {
	if ms == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1fms", ms)
}

// uptime formats a duration with its two largest units.
func uptime(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	switch {
	case d >= 24*time.Hour:
		return fmt.Sprintf("%dd%dh", d/(24*time.Hour), d%(24*time.Hour)/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d%time.Hour/time.Minute)
	}
	return d.Round(time.Second).String()
}
