package statemachine

import (
	"errors"

	"maille/proto/livekit"
	"maille/relay/fault"
)

// Result is what a job's build has produced.
type Result struct {
	// File is set if the recording has a file output.
	File bool
	// Err is why the media could not be stored. It is nil if Empty is set.
	Err error
	// Empty is set if there was no media, and WhyEmpty is the explanation for that case.
	Empty    bool
	WhyEmpty string
	// Incomplete says what the HLS output lacks, or is "".
	Incomplete string
}

// Outcome holds the final status and error of an EgressInfo.
type Outcome struct {
	Status livekit.EgressStatus
	Error  string
}

func (o Outcome) succeeded() bool {
	return o.Status == livekit.EgressStatus_EGRESS_COMPLETE || o.Status == livekit.EgressStatus_EGRESS_LIMIT_REACHED
}

// outcome reports a recording that has a file as complete, whatever ended it. Backends such as La Suite Meet offer no
// other.
func (s State) outcome(e Event) Outcome {
	r, why := e.Result, s.Reason
	if e.Panicked || errors.Is(r.Err, fault.ErrPanic) { // the encoder reports its panic before the job's unit does
		why = ReasonPanic
	}
	switch empty := !s.Started || r.Empty && !s.LaterFile; {
	case why.IsFault() && r.File && !empty && r.Err == nil:
		return Outcome{livekit.EgressStatus_EGRESS_COMPLETE, string(why)}
	case why.IsFault() && why != ReasonStorage:
		return Outcome{livekit.EgressStatus_EGRESS_FAILED, string(why)}
	case empty:
		return Outcome{livekit.EgressStatus_EGRESS_ABORTED, r.WhyEmpty}
	case r.Err != nil:
		return Outcome{livekit.EgressStatus_EGRESS_FAILED, r.Err.Error()}
	case why == ReasonLimit:
		return Outcome{livekit.EgressStatus_EGRESS_LIMIT_REACHED, r.Incomplete}
	case why == ReasonStorage:
		return Outcome{livekit.EgressStatus_EGRESS_FAILED, string(why)}
	default:
		return Outcome{livekit.EgressStatus_EGRESS_COMPLETE, r.Incomplete}
	}
}
