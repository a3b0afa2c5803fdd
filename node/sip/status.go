package sip

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"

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
	codes.FailedPrecondition: {409, 412, 480, 482, 483, 486},
	codes.OutOfRange:         {416},
	codes.ResourceExhausted:  {440, 600},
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

// statusCode is the key of the SIP status in an error's metadata.
const statusCode = "sip_status_code"

// errPanicked is the API error for a call that panicked.
var errPanicked = status.Error(codes.Internal, fault.ErrPanic.Error())

// responseError converts a SIP failure response to a gRPC status error.
func responseError(res *sip.Response) error {
	s := sipStatus(res.StatusCode, reasonOf(res))
	return detailedError(codeOfStatus(res.StatusCode), describeStatus(s), s, nil)
}

func reasonOf(res *sip.Response) string { return siptext.Excerpt(res.Reason, maxNumber) }

func sipStatus(code int, text string) *livekit.SIPStatus {
	return &livekit.SIPStatus{Code: livekit.SIPStatusCode(code), Status: text}
}

func describeStatus(s *livekit.SIPStatus) string {
	return fmt.Sprintf("sip status %d: %s", s.Code, s.Status)
}

// detailedError returns a gRPC status error with a SIP status and a failed transfer, each of which may be nil. LiveKit's Go
// SDK reads them as messages, and its other SDKs as metadata.
func detailedError(code codes.Code, message string, s *livekit.SIPStatus, t *livekit.SIPTransferError) error {
	meta := make(map[string]string)
	details := []protoadapt.MessageV1{&errdetails.ErrorInfo{Reason: "SIP", Metadata: meta}}
	if s != nil {
		meta[statusCode], meta["sip_status"] = strconv.Itoa(int(s.Code)), s.Status
		details = append(details, s)
	}
	if t != nil {
		meta["sip_transfer_id"], meta["sip_transfer_reason"] = t.TransferId, t.Reason.String()
		details = append(details, t)
	}
	plain := status.New(code, message)
	if detailed, err := plain.WithDetails(details...); err == nil {
		return detailed.Err()
	}
	return plain.Err()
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
