package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

func roomListCommand() *cobra.Command {
	return adminCommand(&cobra.Command{
		Use:     "list",
		Short:   "List rooms with their nodes and participant counts",
		Example: "  maille room list",
		Args:    cobra.NoArgs,
	}, func(ctx context.Context, c meshrpc.AdminClient, _ []string) (*adminpb.StatusResponse, error) {
		s, err := c.Status(ctx, new(adminpb.StatusRequest))
		if s.GetRestricted() { // an empty list would mislead a script
			return nil, errors.New(roomsRestricted)
		}
		return &adminpb.StatusResponse{Rooms: s.GetRooms()}, err
	}, func(w io.Writer, _ []string, s *adminpb.StatusResponse) error { return printRooms(w, s) })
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
	return table(w, "ROOM EPOCH SERVED-BY PARTICIPANTS", func(row func(...any)) {
		for _, r := range s.Rooms {
			row(r.Name, epoch(r), serving(r), r.Participants)
		}
	})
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
	var region string
	explain := adminCommand(&cobra.Command{
		Use:   "explain ROOM",
		Short: "Show each node's placement cost for a new participant in a room",
		Long: `Show each node's placement cost for a participant who joins a room now, in milliseconds of latency or
an equivalent penalty. The first node listed is chosen. CPU and NETWORK are the node's CPU and bandwidth
utilization, and LOAD is derived from the higher of the two.`,
		Example: "  maille place explain standup --region lyon",
		Args:    oneArg("the name of a room"),
	}, func(ctx context.Context, c meshrpc.AdminClient, args []string) (*adminpb.ExplainResponse, error) {
		return c.Explain(ctx, &adminpb.ExplainRequest{Room: args[0], Region: region})
	}, func(w io.Writer, _ []string, s *adminpb.ExplainResponse) error { return printCosts(w, s) })
	explain.Flags().StringVar(&region, "region", "", "the participant's region; defaults to the region of the node at --admin")
	cmd := &cobra.Command{Use: "place", Short: "Inspect how participants are placed on nodes"}
	cmd.AddCommand(explain)
	return cmd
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
