package sip

import (
	"context"
	"strings"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/cluster"
	"maille/node/sip/registry"
	"maille/node/sip/siptext"
	"maille/proto/livekit"
)

// maxTarget limits the length of a transfer target URI, in bytes.
const maxTarget = 512

// transferCall handles transferMethod. It returns when the target has answered, and the participant then leaves the room.
// REFER cannot be withdrawn, so the transfer continues if ctx ends.
func (s *Service) transferCall(ctx context.Context, scope cluster.Scope, q *livekit.TransferSIPParticipantRequest) (*livekit.TransferSIPParticipantResponse, error) {
	if err := s.deps.Rooms.RequireLocal(scope, q.ParticipantIdentity); err != nil {
		return nil, err
	}
	to := strings.TrimSuffix(strings.TrimPrefix(q.TransferTo, "<"), ">")
	scheme, rest, _ := strings.Cut(to, ":")
	if scheme != "sip" && scheme != "sips" && scheme != "tel" || rest == "" || len(to) > maxTarget || strings.ContainsAny(to, "<> \"") || siptext.HasControl(to) {
		return nil, status.Errorf(codes.InvalidArgument, "transfer_to is %.64q: set it to tel:+33123456789, or sip:user@host", q.TransferTo)
	}
	if err := siptext.CheckHeaders(q.Headers); err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "headers: %v", err)
	}
	c := s.findCall(q.RoomName, q.ParticipantIdentity)
	if c == nil {
		return nil, status.Errorf(codes.FailedPrecondition, "participant %q is not a phone participant, or the call has not been answered yet", q.ParticipantIdentity)
	}
	if registry.IsScoped(q) && !s.deps.Config.Current().Scopes.OfRoom(q.RoomName).AllowsTrunk(c.trunk.SipTrunkId, c.trunk.Name) {
		return nil, status.Error(codes.PermissionDenied, "the call uses a trunk that is not in sip_trunks of the key's scope")
	}
	t, err := c.startTransfer(&transfer{
		target: "<" + to + ">", headers: append(headers(q.Headers), c.fromAttributes()...), outlivesCall: true,
		timeout:  ringingTimeout(q.RingingTimeout, answerTimeout),
		ringback: q.PlayDialtone || q.Dialtone != livekit.SIPDialtone_SIP_DIALTONE_DISABLED, //nolint:staticcheck // deprecated, but backends still send it
	})
	if err != nil {
		return nil, err
	}
	select {
	case <-t.done:
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	c.log.Info("call transfer requested through the server API", "transfer", t.id, "err", t.err)
	return t.result, t.err
}

// findCall returns the call of a participant, or nil.
func (s *Service) findCall(room, identity string) *call {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.calls {
		if v := c.active.Load(); v != nil && v.room == room && v.identity == identity && c.ctx.Err() == nil {
			return c
		}
	}
	return nil
}

// The methods below build the result of a transfer. As on LiveKit's server, each result other than success is an error.

func (t *transfer) completed(code int, text string) *livekit.TransferSIPParticipantResponse {
	return &livekit.TransferSIPParticipantResponse{
		TransferId: t.id, Status: livekit.SIPTransferStatus_STS_TRANSFER_SUCCESSFUL, Reason: livekit.SIPTransferReason_STR_COMPLETED,
		SipStatus: sipStatus(code, text),
	}
}

func (t *transfer) rejected(code int, text string) error {
	s := sipStatus(code, text)
	return t.failed(livekit.SIPTransferReason_STR_REJECTED, codeOfStatus(code), "the transfer failed with "+describeStatus(s), s)
}

func (t *transfer) timedOut(message string) error {
	return t.failed(livekit.SIPTransferReason_STR_RINGING_TIMEOUT, codes.DeadlineExceeded, message, sipStatus(sip.StatusRequestTimeout, "Request Timeout"))
}

func (t *transfer) callEnded() error {
	return t.failed(livekit.SIPTransferReason_STR_CALL_ENDED, codes.Aborted, "the call ended before the trunk reported the result of the transfer", nil)
}

// failed returns a gRPC status error. s may be nil.
func (t *transfer) failed(reason livekit.SIPTransferReason, code codes.Code, message string, s *livekit.SIPStatus) error {
	return detailedError(code, message, s, &livekit.SIPTransferError{TransferId: t.id, Reason: reason, SipStatus: s})
}
