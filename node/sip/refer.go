package sip

import (
	"context"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/cluster"
	"maille/node/room/sid"
	"maille/node/sip/registry"
	"maille/node/sip/siptext"
	"maille/node/util/redact"
	"maille/proto/livekit"
)

const (
	// maxTarget limits the length of a transfer target URI, in bytes.
	maxTarget = 512
	// lateNotifyTimeout is how long a transfer waits for its result after the call has ended. Trunks send NOTIFY and BYE
	// back to back, and the handlers of the two run concurrently.
	lateNotifyTimeout = 200 * time.Millisecond
)

// transferCall handles transferMethod.
func (s *Service) transferCall(ctx context.Context, scope cluster.Scope, q *livekit.TransferSIPParticipantRequest) (*livekit.TransferSIPParticipantResponse, error) {
	if err := s.deps.Rooms.RequireLocal(scope, q.ParticipantIdentity); err != nil {
		return nil, err
	}
	return s.transfer(ctx, q)
}

// transferResult returns the response for a transfer that completed, or whose call ended without a result. All other
// outcomes are errors.
func transferResult(completed bool) *livekit.TransferSIPParticipantResponse {
	out := &livekit.TransferSIPParticipantResponse{
		TransferId: sid.New("STR_"), Status: livekit.SIPTransferStatus_STS_TRANSFER_FAILED, Reason: livekit.SIPTransferReason_STR_CALL_ENDED,
	}
	if completed {
		out.Status, out.Reason = livekit.SIPTransferStatus_STS_TRANSFER_SUCCESSFUL, livekit.SIPTransferReason_STR_COMPLETED
	}
	return out
}

// transfer asks the trunk to transfer a participant's call to another party (REFER, RFC 3515), and returns when that
// party has answered. The participant then leaves the room. It returns gRPC status errors.
func (s *Service) transfer(ctx context.Context, q *livekit.TransferSIPParticipantRequest) (*livekit.TransferSIPParticipantResponse, error) {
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
	timeout := maxRinging
	if d := q.RingingTimeout.AsDuration(); d > 0 {
		timeout = min(d, maxRinging)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if q.PlayDialtone || q.Dialtone != livekit.SIPDialtone_SIP_DIALTONE_DISABLED { //nolint:staticcheck // deprecated, but backends still send it
		c.transferring.Store(true)
		defer c.transferring.Store(false)
	}
	var out *livekit.TransferSIPParticipantResponse
	var err error
	_ = c.unit.Do(func() { out, err = c.refer(ctx, "<"+to+">", headers(q.Headers)) })
	if c.unit.Failed() {
		err = errPanicked
	}
	c.log.Info("call transfer requested through the server API", "transfer", out.GetTransferId(), "reason", out.GetReason(), "err", err)
	return out, err
}

// findCall returns the call of a participant, or nil.
func (s *Service) findCall(room, identity string) *call {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.calls {
		if v := c.active.Load(); v != nil && v.room == room && v.identity == identity {
			return c
		}
	}
	return nil
}

func (c *call) refer(ctx context.Context, to string, more []sip.Header) (*livekit.TransferSIPParticipantResponse, error) {
	select {
	case <-c.transferStatus: // discard the result of an earlier transfer
	default:
	}
	all := append([]sip.Header{sip.NewHeader("Refer-To", to)}, more...)
	res, err := c.request(sip.REFER, append(all, c.fromAttributes()...)...)
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "the trunk did not respond: %v", redact.ConnectionError(err))
	}
	if !res.IsSuccess() {
		return nil, responseError(res)
	}
	ended := c.ctx.Done()
	var late <-chan time.Time
	for {
		select {
		case code := <-c.transferStatus:
			if code >= 300 {
				return nil, statusError(code, "the transfer failed")
			}
			return transferResult(true), nil
		case <-ended:
			ended, late = nil, time.After(lateNotifyTimeout)
		case <-late:
			return transferResult(false), nil
		case <-ctx.Done():
			return nil, status.Error(codes.DeadlineExceeded, "the transfer target did not answer in time")
		}
	}
}
