package sip

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/sip/siptext"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// sipStatuses lists the SIP status codes that map to each gRPC code, as on LiveKit's server. Other 5xx codes map to
// FailedPrecondition, and all remaining codes to InvalidArgument.
var sipStatuses = map[codes.Code][]int{
	codes.NotFound:           {301, 302, 404, 410, 481, 604},
	codes.PermissionDenied:   {401, 402, 403, 433, 470, 603, 607, 608},
	codes.Unauthenticated:    {407, 428, 436, 437, 438, 494},
	codes.DeadlineExceeded:   {408, 504},
	codes.FailedPrecondition: {409, 412, 482, 483},
	codes.OutOfRange:         {416},
	codes.ResourceExhausted:  {440, 480, 486, 600},
	codes.Aborted:            {487, 491},
	codes.InvalidArgument:    {505, 513},
}

func codeOfStatus(sipStatus int) codes.Code {
	for code, all := range sipStatuses {
		if slices.Contains(all, sipStatus) {
			return code
		}
	}
	if sipStatus/100 == 5 {
		return codes.FailedPrecondition
	}
	return codes.InvalidArgument
}

// Error metadata keys that LiveKit's SDKs read.
const (
	statusCode = "sip_status_code"
	statusText = "sip_status"
)

// errPanicked is the API error for a call that panicked.
var errPanicked = status.Error(codes.Internal, fault.ErrPanic.Error())

// responseError converts a SIP failure response to a gRPC status error.
func responseError(res *sip.Response) error {
	return statusError(res.StatusCode, siptext.Excerpt(res.Reason, maxNumber))
}

func statusError(sipStatus int, text string) error {
	s := status.New(codeOfStatus(sipStatus), fmt.Sprintf("sip status %d: %s", sipStatus, text))
	if detailed, err := s.WithDetails(&errdetails.ErrorInfo{
		Reason: "SIP", Metadata: map[string]string{statusCode: strconv.Itoa(sipStatus), statusText: text},
	}); err == nil {
		s = detailed
	}
	return s.Err()
}

// unansweredReason returns the disconnect reason for the participant of an unanswered call.
func unansweredReason(err error) livekit.DisconnectReason {
	for _, d := range status.Convert(err).Details() {
		info, ok := d.(*errdetails.ErrorInfo)
		if !ok {
			continue
		}
		switch n, _ := strconv.Atoi(info.Metadata[statusCode]); {
		case slices.Contains([]int{401, 403, 407, 486, 488}, n), n >= 600:
			return livekit.DisconnectReason_USER_REJECTED
		case n >= 500:
			return livekit.DisconnectReason_SIP_TRUNK_FAILURE
		}
		return livekit.DisconnectReason_USER_UNAVAILABLE
	}
	if status.Code(err) == codes.FailedPrecondition {
		return livekit.DisconnectReason_SIP_TRUNK_FAILURE
	}
	return livekit.DisconnectReason_USER_UNAVAILABLE
}
