package egress

import (
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/statemachine"
	"maille/node/telemetry/scrape"
	"maille/proto/livekit"
)

// ending classifies how a recording has ended.
type ending uint8

const (
	endedComplete    ending = iota
	endedIncomplete         // backends see it as complete, but with an error
	endedFailed             // it has no result
	endedEmpty              // no participant published anything to record
	endedUnsupported        // a participant's media is encrypted, or has a codec that cannot be recorded
	numEndings
)

// endingLabels are metric label values and must not change.
var endingLabels = [numEndings]string{"complete", "incomplete", "failed", "empty", "unsupported"}

// unsupported reports whether an error message is about a participant's media.
func unsupported(message string) bool {
	why := statemachine.Reason(message)
	return why == statemachine.ReasonEncrypted || why == statemachine.ReasonCodec
}

// endingOf classifies a recording as backends see it.
func endingOf(info *livekit.EgressInfo) ending {
	switch {
	case unsupported(info.Error):
		return endedUnsupported
	case info.Status == livekit.EgressStatus_EGRESS_FAILED || info.Error == lostBeforeStored:
		return endedFailed
	case info.Status == livekit.EgressStatus_EGRESS_ABORTED:
		return endedEmpty
	case info.Error != "":
		return endedIncomplete
	}
	return endedComplete
}

// counters holds a node's counts since it started.
type counters struct {
	endings       [numEndings]atomic.Uint64
	startFailures atomic.Uint64
}

// countStart counts the error with which the nodes have refused a valid request, unless the caller is responsible.
func (c *counters) countStart(err error) {
	switch st := status.Convert(err); st.Code() {
	case codes.Unavailable, codes.FailedPrecondition, codes.Internal: // no capacity; no bucket or ffmpeg; a panic
		if !unsupported(st.Message()) {
			c.startFailures.Add(1)
		}
	}
}

// Stats holds a node's recording statistics. Streams count as recordings.
type Stats struct {
	Active        int // on this node
	Delayed       int // in the cluster
	StartFailures uint64
	Ended         [numEndings]uint64
}

// Stats returns the current statistics.
func (s *Service) Stats() Stats {
	out := Stats{Active: s.runner.count(), Delayed: len(s.lister.problems()), StartFailures: s.counters.startFailures.Load()}
	for i := range out.Ended {
		out.Ended[i] = s.counters.endings[i].Load()
	}
	return out
}

// NewMetrics returns the Prometheus collector for Service.Stats.
func NewMetrics(stats func() Stats) scrape.Func {
	return func(r scrape.Emitter) {
		st := stats()
		r.Gauge("record_active", float64(st.Active), "Recordings and streams that this node is running or finishing.")
		r.Gauge("record_delayed", float64(st.Delayed), "Recordings in the whole cluster that are waiting for their storage or for a node.")
		r.Counter("record_start_failures_total", st.StartFailures, "Valid requests to this node for a recording or stream that no node could start.")
		for i, label := range endingLabels {
			r.Counter("record_ended_total", st.Ended[i], "Recordings and streams that this node has ended, by result. An incomplete one has a result and an error. An unsupported one had encrypted media, or a codec that cannot be recorded.", "result", label)
		}
	}
}
