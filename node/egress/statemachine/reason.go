package statemachine

import "strings"

// Reason is why a recording ends.
type Reason string

// The reasons. Nodes compare these texts in stored records, so all releases must use the same ones.
const (
	ReasonFailed     Reason = "the recording node failed"
	ReasonStopped    Reason = "stopped"
	ReasonEmpty      Reason = "all participants have left"
	ReasonRoom       Reason = "the room has ended"
	ReasonLimit      Reason = "the maximum duration was reached"
	ReasonShutdown   Reason = "the node is shutting down"
	ReasonEncrypted  Reason = "the media is end-to-end encrypted, so it cannot be recorded"
	ReasonCodec      Reason = "the media uses a codec that cannot be recorded; publish Opus, VP8, VP9, AV1, H.264 or H.265"
	ReasonPanic      Reason = "an internal error occurred; see the log of the recording node for the cause"
	ReasonCrashes    Reason = "too many nodes failed while they ran the recording"
	ReasonSuperseded Reason = "another node has taken over the recording"
	ReasonStorage    Reason = "the recording could not be written to storage"
)

// IsFault reports whether a recording that ends for this reason has an error.
func (r Reason) IsFault() bool {
	return r == ReasonEncrypted || r == ReasonCodec || r == ReasonPanic || r == ReasonCrashes || r == ReasonStorage
}

const detailsPrefix = "End reason: "

// Details returns the reason as it appears in EgressInfo.Details.
func (r Reason) Details() string { return detailsPrefix + string(r) }

// ReasonOf is the inverse of Details.
func ReasonOf(details string) Reason { return Reason(strings.TrimPrefix(details, detailsPrefix)) }
