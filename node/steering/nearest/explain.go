package nearest

import (
	"net/netip"
	"time"

	"maille/node/clientaddr"
	"maille/node/signal"
	"maille/node/steering/nearest/estimate"
	"maille/placement"
	adminpb "maille/proto/admin"
)

// Explain returns what Choose would return for a new client, with the evidence. It starts no trial.
func (s *Service) Explain(addr netip.Addr, req placement.Request) *adminpb.RegionChoice {
	out := &adminpb.RegionChoice{Network: clientaddr.Network(addr).String(), Region: s.deps.Config.Region, Reason: string(signal.PlacedByEntry)}
	network := s.networkOf(addr.String())
	switch {
	case !s.enabled():
		out.Note = "region_learning is off"
		return out
	case !network.IsValid():
		out.Note = "the address is local or belongs to a trusted proxy"
		return out
	}
	v, now := s.mesh.Placement().View(), s.deps.Cluster.Now()
	estimates := s.evidence(network).Read(now, v, 0)
	region, why := estimates.Choose(estimate.Join{Entry: out.Region, Open: s.openRegions(v, req)})
	out.Region, out.Reason, out.Note = region, string(reasons[why]), estimates.Unusable
	for _, r := range estimates.Regions {
		row := &adminpb.RegionEstimate{Region: r.Name, State: estimates.State(r), RttMs: milliseconds(r.RTT)}
		for _, rtt := range r.Samples() {
			row.SamplesMs = append(row.SamplesMs, milliseconds(rtt))
		}
		if len(row.SamplesMs) > 0 {
			row.AgeS = int64(max(now.Sub(r.Sampled()), 0).Seconds())
		} else {
			row.LowerBoundMs = milliseconds(estimates.LowerBound(r))
		}
		out.Regions = append(out.Regions, row)
	}
	return out
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
