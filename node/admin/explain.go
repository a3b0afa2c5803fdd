package admin

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/signal"
	"maille/placement"
	"maille/placement/policy"
	adminpb "maille/proto/admin"
)

// Explain returns each node's placement cost for a participant, and the evidence for its region if it has an address.
func (s *Service) Explain(_ context.Context, req *adminpb.ExplainRequest) (*adminpb.ExplainResponse, error) {
	out := new(adminpb.ExplainResponse)
	join := placement.Request{Room: req.Room, Region: cmp.Or(req.Region, s.cfg.Config.Region), Entry: s.self}
	if req.Address != "" {
		addr, err := netip.ParseAddr(req.Address)
		if prefix, prefixErr := netip.ParsePrefix(req.Address); prefixErr == nil { // as the session history shows it
			addr, err = prefix.Addr(), nil
		}
		if err != nil {
			return nil, status.Errorf(codes.InvalidArgument, "%q is not an IP address or a network prefix", req.Address)
		}
		out.Choice = s.cfg.ExplainRegion(addr, join)
		if slices.Contains(s.mesh.Members().Regions(), req.Region) {
			out.Choice.Region, out.Choice.Reason = req.Region, string(signal.PlacedByHint)
		} else if region := s.cfg.Config.Current().RegionOf(addr.String()); region != "" {
			out.Choice.Region, out.Choice.Reason = region, string(signal.PlacedByCIDR)
		}
		join.Region = out.Choice.Region
	}
	rows := s.mesh.Placement().Explain(join)
	for _, r := range rows {
		out.Nodes = append(out.Nodes, &adminpb.NodeCost{
			Node: r.Node, Region: r.Region, Serves: r.Serves, Refused: string(r.Refused),
			Access: r.Access, Mesh: r.Mesh, Crossing: r.Crossing, New: r.New, Load: r.Load, Cost: r.Cost(),
			Cpu: r.CPU, Network: r.Network,
		})
	}
	if out.Choice != nil && len(rows) > 0 && rows[0].Eligible() && rows[0].Region != join.Region {
		out.Choice.Region, out.Choice.Reason = rows[0].Region, string(signal.PlacedByCapacity)
		if slices.ContainsFunc(rows, func(r policy.Row) bool { return r.Region == join.Region && r.Refused == policy.RefusedRegion }) {
			out.Choice.Reason = string(signal.PlacedByResidency)
		}
	}
	return out, nil
}
