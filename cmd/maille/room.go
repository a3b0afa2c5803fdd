package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

func roomCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "room", Short: "List, show, move and close rooms"}
	cmd.AddCommand(roomListCommand(), roomShowCommand(), roomMoveCommand(), roomCloseCommand())
	return cmd
}

func roomShowCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:     "show ROOM",
		Short:   "Show a room's participants, and each track's origin, layers and links",
		Example: "  maille room show standup",
		Args:    oneArg("the name of a room"),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.RoomShowResponse, error) {
		return c.RoomShow(ctx, &adminpb.RoomShowRequest{Room: args[0]})
	}, func(w io.Writer, _ []string, s *adminpb.RoomShowResponse) error { return printRoom(w, s) })
}

func printRoom(w io.Writer, s *adminpb.RoomShowResponse) error {
	fmt.Fprintf(w, "room %s   %s   epoch %s   served by %s   speakers forwarded: %s\n", s.Room.GetName(), s.Room.GetSid(), epoch(s.Room), serving(s.Room), formatLoudest(s.Room))
	for _, n := range s.Unreachable {
		fmt.Fprintf(w, "node %s did not respond; its data is missing below\n", n)
	}
	fmt.Fprintln(w)
	if err := table(w, "PARTICIPANT NODE REGION STATE PUBLISHED SUBSCRIBED BANDWIDTH DTLS KEY-EXCHANGE", func(row func(...any)) {
		for _, n := range s.Nodes {
			for _, p := range n.Participants {
				row(p.Identity, n.Node, n.Region, p.State, p.Published, p.Subscribed, formatBandwidth(p), cmp.Or(p.DtlsVersion, "-"), cmp.Or(p.KeyExchange, "-"))
			}
		}
	}); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if err := table(w, "TRACK PUBLISHER TYPE NODE FROM SUBSCRIBERS DEMAND LAYER PACKETS BYTES LOST KEYFRAMES", func(row func(...any)) {
		for _, n := range s.Nodes {
			for _, t := range n.Tracks {
				from := "client"
				if t.Upstream != "" {
					from = t.Upstream
				}
				what := t.Source + " " + strings.TrimPrefix(strings.TrimPrefix(t.Mime, "video/"), "audio/")
				for _, l := range t.Layers {
					row(t.Sid, t.Identity, strings.ReplaceAll(what, " ", "/"), n.Node, from, t.Subscribers, t.Demand, l.Spatial, l.Packets, humanize.Bytes(l.Bytes), l.Lost, l.Keyframes)
				}
				if len(t.Layers) == 0 {
					row(t.Sid, t.Identity, strings.ReplaceAll(what, " ", "/"), n.Node, from, t.Subscribers, t.Demand, "-", 0, 0, 0, 0)
				}
			}
		}
	}); err != nil {
		return err
	}
	fmt.Fprintln(w)
	return table(w, "LINK TRACK PUBLISHER LAYERS PACKETS BYTES SHED REPAIRED LOST", func(row func(...any)) {
		arrived := inboundCounters(s)
		for _, n := range s.Nodes {
			for _, t := range n.Tracks {
				for _, c := range t.Crossings {
					if c.Direction != "out" {
						continue
					}
					var repaired, lost any = "-", "-" // unknown unless the receiving node responded
					if in := arrived[[3]string{n.Node, c.Peer, t.Sid}]; in != nil {
						repaired, lost = in.Repaired, in.Lost
					}
					row(n.Node+"->"+c.Peer, t.Sid, t.Identity, c.Layers, c.Packets, humanize.Bytes(c.Bytes), c.Shed, repaired, lost)
				}
			}
		}
	})
}

// formatBandwidth formats the estimated bandwidth to a participant, with "!" if it is less than the participant's
// subscriptions need.
func formatBandwidth(p *adminpb.ParticipantStatus) string {
	if p.EstimateBps <= 0 {
		return "-"
	}
	out := humanize.SIWithDigits(p.EstimateBps, 1, "bit/s")
	if p.Short {
		out += " !"
	}
	return strings.ReplaceAll(out, " ", "")
}

func formatLoudest(r *adminpb.RoomStatus) string {
	switch {
	case r == nil || r.Loudest == nil:
		return "unknown"
	case *r.Loudest == 0:
		return "all"
	}
	return fmt.Sprintf("loudest %d", *r.Loudest)
}

// epoch formats a room's epoch, and flags rooms that are not recorded in Raft.
func epoch(r *adminpb.RoomStatus) string {
	if r.GetUnrecorded() {
		return fmt.Sprintf("%d (unrecorded)", r.GetEpoch())
	}
	return fmt.Sprint(r.GetEpoch())
}

// inboundCounters returns the receiving nodes' counters, keyed by sender, receiver and track. Only the receiver knows
// how many packets were lost.
func inboundCounters(s *adminpb.RoomShowResponse) map[[3]string]*adminpb.CrossingStatus {
	out := make(map[[3]string]*adminpb.CrossingStatus)
	for _, n := range s.Nodes {
		for _, t := range n.Tracks {
			for _, c := range t.Crossings {
				if c.Direction == "in" {
					out[[3]string{c.Peer, n.Node, t.Sid}] = c
				}
			}
		}
	}
	return out
}

func drops(d map[string]uint64) string {
	var out []string
	for _, k := range slices.Sorted(maps.Keys(d)) {
		out = append(out, fmt.Sprintf("%s %d", k, d[k]))
	}
	if len(out) == 0 {
		return "-"
	}
	return strings.Join(out, ", ")
}
