package telemetry

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"maille/mesh/view"
	"maille/node/config"
	"maille/node/limits/overload"
	"maille/node/telemetry/machine"
	"maille/node/telemetry/metrics"
	adminpb "maille/proto/admin"
)

// panicProblemDuration is how long maille status reports a recovered panic.
const panicProblemDuration = 24 * time.Hour

// refusals describes each overload level.
var refusals = [...]string{
	view.RefusesRecordings: "new recordings",
	view.RefusesRooms:      "new recordings and rooms",
	view.RefusesJoins:      "new recordings, rooms and participants",
}

// pressure is the latest measurement and the overload level that it led to.
type pressure struct {
	machine.Sample
	level view.Overload
	// limit names the configured limit that the node has reached, if any.
	limit string
}

// reachedLimit returns the setting, with its value, at which the node must refuse new participants, or "".
func reachedLimit(l config.Limit, sum metrics.Rooms, load view.Load) string {
	tracks := sum.Published.Audio + sum.Published.Video + sum.Subscribed.Audio + sum.Subscribed.Video
	switch {
	case l.NumTracks > 0 && int64(tracks) >= int64(l.NumTracks):
		return fmt.Sprintf("limit.num_tracks (%d)", l.NumTracks)
	case l.BytesPerSec > 0 && (load.BitsIn+load.BitsOut)/8 >= float64(l.BytesPerSec):
		return fmt.Sprintf("limit.bytes_per_sec (%d)", l.BytesPerSec)
	}
	return ""
}

func describeLimit(limit string) string {
	return "has reached " + limit + " and refuses " + refusals[view.RefusesJoins]
}

// sampler returns the function that measures the node.
func (s *Service) sampler() func(time.Time) machine.Sample {
	if s.cfg.CPU == nil {
		return machine.NewMeter(uint64(s.cfg.Config.Capacity.MemoryMB) << 20).Sample
	}
	return func(time.Time) machine.Sample {
		cpu := s.cfg.CPU()
		return machine.Sample{Usage: overload.Usage{CPU: cpu, OwnCPU: cpu}, Cores: 1, CPUPool: machine.PoolID(s.cfg.Config.Name)}
	}
}

// applyPressure sets the overload gate and the memory limit.
func (s *Service) applyPressure(now pressure) {
	before := s.pressure.Swap(&now)
	switch {
	case now.limit != "": // applies regardless of capacity.overload, because the operator has asked for it
		s.cfg.Overload.Set(view.RefusesJoins)
	case s.refuses():
		s.cfg.Overload.Set(now.level)
	default:
		s.cfg.Overload.Set(view.AcceptsAll)
	}
	switch {
	case now.limit == before.limit:
	case now.limit == "":
		s.cfg.Log.Info("the node is below " + before.limit + " again")
	default:
		s.cfg.Log.Warn("the node " + describeLimit(now.limit))
	}
	if limit := now.HeapLimit(); limit > 0 && limit != before.HeapLimit() && s.cfg.SetMemoryLimit != nil {
		s.cfg.SetMemoryLimit(limit)
	}
	switch {
	case now.level == before.level:
	case now.level == view.AcceptsAll:
		s.cfg.Log.Info("the node is no longer overloaded")
	default:
		s.cfg.Log.Warn("the node " + s.describe(now))
	}
}

func (s *Service) refuses() bool { return s.cfg.Config.Current().Capacity.Overload != config.Serve }

func (s *Service) describe(p pressure) string {
	text := fmt.Sprintf("is overloaded (CPU %.0f%%, memory %.0f%%)", 100*p.CPU, 100*p.Memory)
	if s.refuses() {
		text += " and refuses " + refusals[p.level]
	}
	return text
}

// Problems reports overload, reached limits and recent panics to maille status.
func (s *Service) Problems() (out []*adminpb.Problem) {
	node, out := s.cfg.Config.Name, s.shedProblems()
	if p := s.pressure.Load(); p.level != view.AcceptsAll {
		out = append(out, &adminpb.Problem{
			Urgent: p.level >= view.RefusesRooms, Node: node, Text: s.describe(*p), Next: "add a node to its region, or give it more CPU or memory",
		})
	}
	if limit := s.pressure.Load().limit; limit != "" {
		out = append(out, &adminpb.Problem{Urgent: true, Node: node, Text: describeLimit(limit), Next: "add a node to its region, or raise the limit"})
	}
	if last := s.cfg.Faults.Last(); time.Since(last) < panicProblemDuration {
		var each []string
		counts := s.cfg.Faults.Counts()
		for _, kind := range slices.Sorted(maps.Keys(counts)) {
			if counts[kind] > 0 {
				each = append(each, fmt.Sprintf("%s: %d", kind, counts[kind]))
			}
		}
		out = append(out, &adminpb.Problem{
			Node: node, Text: fmt.Sprintf("has recovered from panics (%s), the last at %s", strings.Join(each, ", "), last.UTC().Format(time.RFC3339)),
			Next: `report the bug with the stack from its log: search for "recovered from a panic"`,
		})
	}
	return out
}
