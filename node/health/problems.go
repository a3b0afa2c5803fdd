package health

import (
	"fmt"
	"time"

	"maille/node/admin/summary"
	"maille/node/telemetry/scrape"
	adminpb "maille/proto/admin"
)

func (s *Service) advice() string {
	return fmt.Sprintf("check that UDP port %d is open between it and the other nodes", s.deps.Config.Ports.Link)
}

func (s *Service) problems() (out []*adminpb.Problem) {
	self := s.deps.Config.Name
	if s.CutOff() {
		out = append(out, &adminpb.Problem{
			Urgent: true, Node: self, Kind: summary.NodeCutOff, Next: s.advice(),
			Text: "cannot exchange media with most nodes, although it is running: participants go to the others",
		})
	}
	if offset := time.Duration(s.offset.Load()); offset.Abs() >= offsetWarning {
		direction := "ahead of"
		if offset < 0 {
			direction = "behind"
		}
		out = append(out, &adminpb.Problem{
			Urgent: offset.Abs() > maxCorrection, Node: self, Kind: summary.ClockOffset,
			Next: "check its time synchronisation (NTP) and, if there are only two nodes, that of the other",
			Text: fmt.Sprintf("its clock is %v %s the other nodes", offset.Abs().Round(time.Second), direction),
		})
	}
	return out
}

// Stats holds the values of the metrics.
type Stats struct {
	CutOff      bool
	ClockOffset time.Duration
	Detours     int
	Forwarded   uint64
}

func (s *Service) stats() Stats {
	out := Stats{CutOff: s.CutOff(), ClockOffset: time.Duration(s.offset.Load())}
	for _, peer := range s.mesh.Peers() { // there are none before the links have started
		if !s.mesh.Links().Route(peer).Direct() {
			out.Detours++
		}
	}
	out.Forwarded = s.mesh.Forwarded()
	return out
}

// NewMetrics returns the Prometheus collector.
func NewMetrics(read func() Stats) scrape.Func {
	return func(r scrape.Emitter) {
		st := read()
		r.BoolGauge("cut_off", st.CutOff, "1 if this node is running but cannot exchange media with most other nodes.")
		r.Gauge("clock_offset_seconds", st.ClockOffset.Seconds(),
			"How far this node's clock is ahead of the median of the cluster's clocks.")
		r.Gauge("link_detours", float64(st.Detours),
			"Links of this node that use another source port or pass through a third node.")
		r.Counter("link_forwarded_bytes_total", st.Forwarded, "Bytes that this node has carried between other nodes.")
	}
}
