package registry

import (
	"context"

	"maille/proto/livekit"
)

// InboundTrunks returns the inbound trunks, including their passwords.
func (r *Registry) InboundTrunks() []*livekit.SIPInboundTrunkInfo { return values(r.inbound.List("")) }

func inboundFields(t *livekit.SIPInboundTrunkInfo) trunkFields {
	return trunkFields{id: &t.SipTrunkId, password: &t.AuthPassword, createdAt: &t.CreatedAt, updatedAt: &t.UpdatedAt}
}

func (r *Registry) createInbound(ctx context.Context, c *livekit.CreateSIPInboundTrunkRequest) (*livekit.SIPInboundTrunkInfo, error) {
	return r.inbound.create(ctx, c.Trunk)
}

func (r *Registry) updateInbound(ctx context.Context, u *livekit.UpdateSIPInboundTrunkRequest) (*livekit.SIPInboundTrunkInfo, error) {
	return r.inbound.update(ctx, u.SipTrunkId, u.GetReplace(), u.GetUpdate())
}

func updatedInbound(t *livekit.SIPInboundTrunkInfo, u *livekit.SIPInboundTrunkUpdate) (_ *livekit.SIPInboundTrunkInfo, err error) {
	for _, l := range []struct {
		list *[]string
		by   *livekit.ListUpdate
	}{{&t.Numbers, u.Numbers}, {&t.AllowedAddresses, u.AllowedAddresses}, {&t.AllowedNumbers, u.AllowedNumbers}} {
		if *l.list, err = updatedList(*l.list, l.by); err != nil {
			return nil, err
		}
	}
	updateField(&t.Name, u.Name)
	updateField(&t.Metadata, u.Metadata)
	updateField(&t.AuthUsername, u.AuthUsername)
	updateField(&t.AuthPassword, u.AuthPassword)
	updateField(&t.AuthRealm, u.AuthRealm)
	updateMedia(&t.Media, &t.MediaEncryption, u.Media, u.MediaEncryption) //nolint:staticcheck // deprecated, but backends still send it
	return t, nil
}

func (r *Registry) getInbound(ctx context.Context, q *livekit.GetSIPInboundTrunkRequest) (*livekit.GetSIPInboundTrunkResponse, error) {
	t, err := r.inbound.show(ctx, q.SipTrunkId)
	if err != nil {
		return nil, err
	}
	return &livekit.GetSIPInboundTrunkResponse{Trunk: t}, nil
}

func (r *Registry) listInbound(ctx context.Context, l *livekit.ListSIPInboundTrunkRequest) (*livekit.ListSIPInboundTrunkResponse, error) {
	return &livekit.ListSIPInboundTrunkResponse{Items: r.inbound.showAll(ctx, l.TrunkIds, l.Numbers, l.Page)}, nil
}
