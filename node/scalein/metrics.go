package scalein

import (
	"slices"
	"strings"

	"maille/node/store"
	"maille/node/telemetry/scrape"
	scaleinpb "maille/proto/scalein"
)

// Stop is the entry of one node.
type Stop = store.Row[*scaleinpb.Stop]

// exported returns the stops in this node's region, for a Prometheus server that scrapes only that region. Voters export
// all, for a region that has no node left. If every node did, the series would grow with the square of the nodes.
func (s *Service) exported() []Stop {
	all := s.stops.List("")
	if s.cfg.Voter() {
		return all
	}
	return slices.DeleteFunc(all, func(stop Stop) bool { return stop.Value.Region != s.deps.Config.Region })
}

// NewMetrics returns the Prometheus collector for a Service's stops.
func NewMetrics(stops func() []Stop) scrape.Func {
	const help = "Unix time at which another node stopped on purpose or was removed. Raft voters and the nodes of its region export it for a day, or until it returns."
	return func(r scrape.Emitter) {
		for _, stop := range stops() {
			cause := strings.ToLower(stop.Value.Cause.String())
			r.Gauge("node_stopped_timestamp_seconds", float64(stop.Value.AtMs)/1000, help, "node", stop.ID, "cause", cause)
		}
	}
}
