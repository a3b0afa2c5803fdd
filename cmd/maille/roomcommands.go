package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

func roomListCommand() *cobra.Command {
	req := &adminpb.StatusRequest{Summary: true} // the links are not needed
	cmd := adminCommand(&cobra.Command{
		Use:     "list",
		Short:   "List rooms with their nodes and participant counts",
		Example: "  maille room list\n  maille room list --find standup --largest 20",
		Args:    cobra.NoArgs,
	}, func(ctx context.Context, c meshrpc.AdminClient, _ []string) (*adminpb.StatusResponse, error) {
		s, err := c.Status(ctx, req)
		if s.GetRestricted() { // an empty list would mislead a script
			return nil, errors.New(roomsRestricted)
		}
		return &adminpb.StatusResponse{Rooms: s.GetRooms()}, err
	}, func(w io.Writer, _ []string, s *adminpb.StatusResponse) error { return printRooms(w, s) })
	cmd.Flags().StringVar(&req.FindRoom, "find", "", "list only the rooms whose name contains this text, in any case")
	cmd.Flags().Uint32Var(&req.MostRooms, "largest", 0, "list only this many rooms, those with the most participants")
	return cmd
}

const roomsRestricted = "only root and the node's user may list rooms; use sudo, or set " + config.AdminTokenEnv + " to the contents of admin.token in the node's data_dir"

func printRooms(w io.Writer, s *adminpb.StatusResponse) error {
	if s.Restricted && s.RoomsTotal > 0 {
		_, err := fmt.Fprintf(w, "rooms: %d (%s)\n", s.RoomsTotal, roomsRestricted)
		return err
	}
	if len(s.Rooms) == 0 {
		_, err := fmt.Fprintln(w, "no rooms")
		return err
	}
	err := table(w, "ROOM EPOCH SERVED-BY PARTICIPANTS", func(row func(...any)) {
		for _, r := range s.Rooms {
			row(r.Name, epoch(r), servingBriefly(r), r.Participants)
		}
	})
	if rest := int(s.RoomsTotal) - len(s.Rooms); rest > 0 {
		fmt.Fprintf(w, "and %d more rooms; to list them:  maille room list [--find TEXT]\n", rest)
	}
	return err
}

// servingLimit is the number of nodes that a row names. One room on 50 nodes would widen every row of the table.
const servingLimit = 6

func servingBriefly(r *adminpb.RoomStatus) string {
	nodes := 0
	for _, s := range r.Serving {
		nodes += len(s.Nodes)
	}
	switch {
	case nodes <= servingLimit:
		return serving(r)
	case len(r.Serving) == 1:
		return fmt.Sprintf("%d nodes in %s", nodes, r.Serving[0].Region)
	}
	return fmt.Sprintf("%d nodes in %d regions", nodes, len(r.Serving))
}

func roomMoveCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:     "move ROOM NODE",
		Short:   "Move a room's participants off a node",
		Example: "  maille room move standup paris-1",
		Args:    cobra.ExactArgs(2),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.MoveRoomResponse, error) {
		return c.MoveRoom(ctx, &adminpb.MoveRoomRequest{Room: args[0], Node: args[1]})
	}, func(w io.Writer, args []string, _ *adminpb.MoveRoomResponse) error {
		_, err := fmt.Fprintf(w, "moving the participants of %s off %s; see:  maille room show %s\n", args[0], args[1], args[0])
		return err
	})
}

func roomCloseCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:     "close ROOM",
		Short:   "Disconnect all participants and close a room",
		Example: "  maille room close standup",
		Args:    oneArg("the name of a room"),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.CloseRoomResponse, error) {
		return c.CloseRoom(ctx, &adminpb.CloseRoomRequest{Room: args[0]})
	}, func(w io.Writer, args []string, _ *adminpb.CloseRoomResponse) error {
		_, err := fmt.Fprintf(w, "room %s is closed\n", args[0])
		return err
	})
}

func placeCommand() *cobra.Command {
	var region, address string
	explain := adminCommand(&cobra.Command{
		Use:   "explain ROOM",
		Short: "Show each node's placement cost for a new participant in a room",
		Long: `Show each node's placement cost for a participant who joins a room now, in milliseconds of latency or
an equivalent penalty. The first eligible node is chosen. CPU and NETWORK are the node's CPU and bandwidth
utilization, and LOAD is derived from them, memory use, the participant count and shedding.`,
		Example: "  maille place explain standup --region lyon\n  maille place explain standup --address 203.0.113.7",
		Args:    oneArg("the name of a room"),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.ExplainResponse, error) {
		return c.Explain(ctx, &adminpb.ExplainRequest{Room: args[0], Region: region, Address: address})
	}, func(w io.Writer, _ []string, s *adminpb.ExplainResponse) error {
		if s.Choice != nil {
			if err := printRegionChoice(w, s.Choice); err != nil {
				return err
			}
		}
		return printCosts(w, s)
	})
	explain.Flags().StringVar(&address, "address", "", "the participant's IP address; also shows the RTTs measured from its network")
	explain.Flags().StringVar(&region, "region", "", "the participant's region; defaults to the region of --address, or else of the node at --admin")
	cmd := &cobra.Command{Use: "place", Short: "Inspect how participants are placed on nodes"}
	cmd.AddCommand(explain)
	return cmd
}

func printRegionChoice(w io.Writer, c *adminpb.RegionChoice) error {
	fmt.Fprintf(w, "%s: %s (%s)\n", c.Network, c.Region, c.Reason)
	if c.Note != "" {
		fmt.Fprintln(w, "measurements are not used:", c.Note)
	}
	fmt.Fprintln(w)
	if len(c.Regions) == 0 {
		return nil
	}
	defer fmt.Fprintln(w)
	return table(w, "REGION STATE RTT AGE SAMPLES", func(row func(...any)) {
		for _, r := range c.Regions {
			switch {
			case len(r.SamplesMs) > 0:
				samples := strings.Trim(fmt.Sprintf("%.1f", r.SamplesMs), "[]")
				row(r.Region, r.State, fmt.Sprintf("%.1f ms", r.RttMs), time.Duration(r.AgeS)*time.Second, samples)
			case r.LowerBoundMs > 0:
				row(r.Region, r.State, fmt.Sprintf("> %.1f ms", r.LowerBoundMs), "-", "-")
			default:
				row(r.Region, r.State, "-", "-", "-")
			}
		}
	})
}

func printCosts(w io.Writer, s *adminpb.ExplainResponse) error {
	return table(w, "NODE REGION SERVES COST ACCESS MESH CROSSING NEW LOAD CPU NETWORK", func(row func(...any)) {
		for _, n := range s.Nodes {
			if n.Refused != "" {
				row(n.Node, n.Region, yesNo(n.Serves), n.Refused, "-", "-", "-", "-", "-", "-", "-")
				continue
			}
			cells := []any{n.Node, n.Region, yesNo(n.Serves)}
			for _, ms := range []float64{n.Cost, n.Access, n.Mesh, n.Crossing, n.New, n.Load} {
				cells = append(cells, fmt.Sprintf("%.1f", ms))
			}
			for _, share := range []float64{n.Cpu, n.Network} {
				cells = append(cells, fmt.Sprintf("%.0f%%", share*100))
			}
			row(cells...)
		}
	})
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
