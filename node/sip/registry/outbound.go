package registry

import (
	"context"
	"time"

	"maille/node/config"
	"maille/proto/livekit"
)

// trunkSyncTimeout is how long to wait for a new trunk to replicate to this node.
const trunkSyncTimeout = time.Second

// OutboundTrunk returns an outbound trunk that scope can use, including its password, or a gRPC status error. If another
// node has just created the trunk, it waits for the trunk to replicate.
func (r *Registry) OutboundTrunk(ctx context.Context, scope *config.Scope, id string) (*livekit.SIPOutboundTrunkInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, trunkSyncTimeout)
	defer cancel()
	r.outbound.Await(ctx, id)
	return r.outbound.usable(scope, id)
}

// CountOutboundTrunks returns the number of outbound trunks.
func (r *Registry) CountOutboundTrunks() int { return len(r.outbound.Entries()) }

func outboundFields(t *livekit.SIPOutboundTrunkInfo) trunkFields {
	return trunkFields{id: &t.SipTrunkId, password: &t.AuthPassword, createdAt: &t.CreatedAt, updatedAt: &t.UpdatedAt}
}

func (r *Registry) createOutbound(ctx context.Context, c *livekit.CreateSIPOutboundTrunkRequest) (*livekit.SIPOutboundTrunkInfo, error) {
	return r.outbound.create(ctx, c.Trunk)
}

func (r *Registry) updateOutbound(ctx context.Context, u *livekit.UpdateSIPOutboundTrunkRequest) (*livekit.SIPOutboundTrunkInfo, error) {
	return r.outbound.update(ctx, u.SipTrunkId, u.GetReplace(), u.GetUpdate())
}

func updatedOutbound(t *livekit.SIPOutboundTrunkInfo, u *livekit.SIPOutboundTrunkUpdate) (_ *livekit.SIPOutboundTrunkInfo, err error) {
	if t.Numbers, err = updatedList(t.Numbers, u.Numbers); err != nil {
		return nil, err
	}
	updateField(&t.Name, u.Name)
	updateField(&t.Metadata, u.Metadata)
	updateField(&t.AuthUsername, u.AuthUsername)
	updateField(&t.AuthPassword, u.AuthPassword)
	updateField(&t.Address, u.Address)
	updateField(&t.Transport, u.Transport)
	updateField(&t.DestinationCountry, u.DestinationCountry)
	updateField(&t.FromHost, u.FromHost)
	updateMedia(&t.Media, &t.MediaEncryption, u.Media, u.MediaEncryption) //nolint:staticcheck // deprecated, but backends still send it
	return t, nil
}

func (r *Registry) getOutbound(ctx context.Context, q *livekit.GetSIPOutboundTrunkRequest) (*livekit.GetSIPOutboundTrunkResponse, error) {
	t, err := r.outbound.show(ctx, q.SipTrunkId)
	if err != nil {
		return nil, err
	}
	return &livekit.GetSIPOutboundTrunkResponse{Trunk: t}, nil
}

func (r *Registry) listOutbound(ctx context.Context, l *livekit.ListSIPOutboundTrunkRequest) (*livekit.ListSIPOutboundTrunkResponse, error) {
	return &livekit.ListSIPOutboundTrunkResponse{Items: r.outbound.showAll(ctx, l.TrunkIds, l.Numbers, l.Page)}, nil
}
