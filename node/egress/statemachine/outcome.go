package statemachine

import (
	"errors"

	"maille/proto/livekit"
	"maille/relay/fault"
)

// Result is what a job's build has produced.
type Result struct {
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

func (s State) outcome(e Event) Outcome {
	switch r := e.Result; {
	case e.Panicked || errors.Is(r.Err, fault.ErrPanic): // the encoder reports its panic before the job's unit does
		return Outcome{livekit.EgressStatus_EGRESS_FAILED, string(ReasonPanic)}
	case s.Reason == ReasonEncrypted || s.Reason == ReasonCodec:
		return Outcome{livekit.EgressStatus_EGRESS_FAILED, string(s.Reason)}
	case !s.Started || r.Empty && !s.LaterFile:
		return Outcome{livekit.EgressStatus_EGRESS_ABORTED, r.WhyEmpty}
	case r.Err != nil:
		return Outcome{livekit.EgressStatus_EGRESS_FAILED, r.Err.Error()}
	case s.Reason == ReasonLimit:
		return Outcome{livekit.EgressStatus_EGRESS_LIMIT_REACHED, r.Incomplete}
	case s.Reason == ReasonStorage:
		return Outcome{livekit.EgressStatus_EGRESS_FAILED, string(s.Reason)}
	default:
		return Outcome{livekit.EgressStatus_EGRESS_COMPLETE, r.Incomplete}
	}
}
