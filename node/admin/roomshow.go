package admin

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/room"
	"maille/node/room/media"
	"maille/placement/state"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// RoomShow describes a room on each node that serves it.
func (s *Service) RoomShow(ctx context.Context, req *adminpb.RoomShowRequest) (*adminpb.RoomShowResponse, error) {
	record := s.mesh.State().Room(req.Room)
	local := s.cfg.Rooms.Find(req.Room)
	unrecorded := record == nil
	if unrecorded && local != nil {
		record = local.Record()
	}
	if record == nil {
		return nil, status.Errorf(codes.NotFound, "no room named %q", req.Room)
	}
	out := &adminpb.RoomShowResponse{Room: s.roomStatus(record)}
	out.Room.Unrecorded = unrecorded
	if local != nil {
		out.Nodes = append(out.Nodes, s.showRoom(local))
	}
	if req.LocalOnly {
		return out, nil
	}
	others := slices.DeleteFunc(state.ServingNodes(record), func(node string) bool { return node == s.self })
	askAll(ctx, s, others, func(ctx context.Context, c meshrpc.AdminClient, _ string) (*adminpb.RoomShowResponse, error) {
		return c.RoomShow(ctx, &adminpb.RoomShowRequest{Room: req.Room, LocalOnly: true})
	}, func(node string, shown *adminpb.RoomShowResponse, err error) {
		if err != nil {
			out.Unreachable = append(out.Unreachable, node)
			return
		}
		out.Nodes = append(out.Nodes, shown.Nodes...)
	})
	slices.SortFunc(out.Nodes, func(a, b *adminpb.NodeRoom) int { return strings.Compare(a.Node, b.Node) })
	return out, nil
}

// showRoom describes a room on this node, including which tracks are sent over each link.
func (s *Service) showRoom(r *room.Room) *adminpb.NodeRoom {
	out := r.Show()
	tracks := make(map[string]*adminpb.TrackStatus)
	for _, t := range out.Tracks {
		tracks[t.Sid] = t
	}
	for _, session := range s.mesh.Sessions() {
		for _, st := range session.Stats().Streams {
			t := tracks[st.Track]
			if t == nil {
				continue
			}
			direction := "in"
			if st.Outgoing {
				direction = "out"
			}
			t.Crossings = append(t.Crossings, &adminpb.CrossingStatus{
				Peer: session.Peer(), Direction: direction, Layers: media.Layers(st.Kind, st.Layers),
				Packets: st.Packets, Bytes: st.Bytes, Lost: st.Lost, Repaired: st.Repaired, Shed: st.Shed, Transport: "quic",
			})
		}
	}
	return out
}
