package registry

import (
	"context"
	"crypto/rand"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/config"
	"maille/node/store"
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
	return trunk(r.outbound, scope, id)
}

// CountOutboundTrunks returns the number of outbound trunks.
func (r *Registry) CountOutboundTrunks() int { return len(r.outbound.Entries()) }

func (r *Registry) createOutbound(ctx context.Context, c *livekit.CreateSIPOutboundTrunkRequest) (*livekit.SIPOutboundTrunkInfo, error) {
	if err := r.requireUnscoped(ctx); err != nil {
		return nil, err
	}
	t := c.Trunk
	if t == nil {
		return nil, status.Error(codes.InvalidArgument, "trunk is missing")
	}
	t.SipTrunkId = "ST_" + rand.Text()[:12]
	t.CreatedAt = timestamppb.New(time.Now())
	return store.Transact(ctx, r.store, func(tx *store.Tx) (*livekit.SIPOutboundTrunkInfo, error) { return r.putOutbound(ctx, tx, t) })
}

func (r *Registry) updateOutbound(ctx context.Context, u *livekit.UpdateSIPOutboundTrunkRequest) (*livekit.SIPOutboundTrunkInfo, error) {
	if err := r.requireUnscoped(ctx); err != nil {
		return nil, err
	}
	return store.Transact(ctx, r.store, func(tx *store.Tx) (*livekit.SIPOutboundTrunkInfo, error) {
		if err := tx.Lock(ctx, idLocks, u.SipTrunkId); err != nil {
			return nil, err
		}
		old, err := trunk(r.outbound, nil, u.SipTrunkId)
		if err != nil {
			return nil, err
		}
		t := proto.CloneOf(u.GetReplace())
		if t == nil {
			if u.GetUpdate() == nil {
				return nil, status.Error(codes.InvalidArgument, "set replace to the whole trunk, or update to the fields that change")
			}
			if t, err = updatedOutbound(proto.CloneOf(old), u.GetUpdate()); err != nil {
				return nil, err
			}
		}
		t.SipTrunkId, t.CreatedAt, t.AuthPassword = old.SipTrunkId, old.CreatedAt, updatedPassword(old, t)
		return r.putOutbound(ctx, tx, t)
	})
}

func updatedOutbound(t *livekit.SIPOutboundTrunkInfo, u *livekit.SIPOutboundTrunkUpdate) (_ *livekit.SIPOutboundTrunkInfo, err error) {
	if t.Numbers, err = updatedList(t.Numbers, u.Numbers); err != nil {
		return nil, err
	}
	for _, f := range []struct{ field, by *string }{
		{&t.Address, u.Address},
		{&t.AuthUsername, u.AuthUsername},
		{&t.AuthPassword, u.AuthPassword},
		{&t.Name, u.Name},
		{&t.Metadata, u.Metadata},
		{&t.DestinationCountry, u.DestinationCountry},
		{&t.FromHost, u.FromHost},
	} {
		if f.by != nil {
			*f.field = *f.by
		}
	}
	if u.Transport != nil {
		t.Transport = *u.Transport
	}
	updateMedia(&t.Media, &t.MediaEncryption, u.Media, u.MediaEncryption) //nolint:staticcheck // deprecated, but backends still send it
	return t, nil
}

func (r *Registry) putOutbound(ctx context.Context, tx *store.Tx, t *livekit.SIPOutboundTrunkInfo) (*livekit.SIPOutboundTrunkInfo, error) {
	if err := r.checkOutbound(t); err != nil {
		return nil, err
	}
	t.UpdatedAt = timestamppb.New(time.Now())
	if err := r.outbound.CommitIn(ctx, tx, t.SipTrunkId, t); err != nil {
		return nil, err
	}
	t.AuthPassword = ""
	return t, nil
}

func (r *Registry) getOutbound(ctx context.Context, q *livekit.GetSIPOutboundTrunkRequest) (*livekit.GetSIPOutboundTrunkResponse, error) {
	t, err := trunk(r.outbound, r.Scope(ctx), q.SipTrunkId)
	if err != nil {
		return nil, err
	}
	t.AuthPassword = ""
	return &livekit.GetSIPOutboundTrunkResponse{Trunk: t}, nil
}

func (r *Registry) listOutbound(ctx context.Context, l *livekit.ListSIPOutboundTrunkRequest) (*livekit.ListSIPOutboundTrunkResponse, error) {
	all := values(r.outbound.List(""))
	out := &livekit.ListSIPOutboundTrunkResponse{Items: filterTrunks(all, r.Scope(ctx), l.TrunkIds, l.Numbers, l.Page)}
	for _, t := range out.Items {
		t.AuthPassword = ""
	}
	return out, nil
}
