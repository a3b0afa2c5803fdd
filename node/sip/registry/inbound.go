package registry

import (
	"context"
	"crypto/rand"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/store"
	"maille/proto/livekit"
)

// InboundTrunks returns the inbound trunks, including their passwords.
func (r *Registry) InboundTrunks() []*livekit.SIPInboundTrunkInfo { return values(r.inbound.List("")) }

func (r *Registry) createInbound(ctx context.Context, c *livekit.CreateSIPInboundTrunkRequest) (*livekit.SIPInboundTrunkInfo, error) {
	if err := r.requireUnscoped(ctx); err != nil {
		return nil, err
	}
	t := c.Trunk
	if t == nil {
		return nil, status.Error(codes.InvalidArgument, "trunk is missing")
	}
	t.SipTrunkId = "ST_" + rand.Text()[:12]
	t.CreatedAt = timestamppb.New(time.Now())
	return store.Transact(ctx, r.store, func(tx *store.Tx) (*livekit.SIPInboundTrunkInfo, error) { return r.putInbound(ctx, tx, t) })
}

func (r *Registry) updateInbound(ctx context.Context, u *livekit.UpdateSIPInboundTrunkRequest) (*livekit.SIPInboundTrunkInfo, error) {
	if err := r.requireUnscoped(ctx); err != nil {
		return nil, err
	}
	return store.Transact(ctx, r.store, func(tx *store.Tx) (*livekit.SIPInboundTrunkInfo, error) {
		if err := tx.Lock(ctx, idLocks, u.SipTrunkId); err != nil {
			return nil, err
		}
		old, err := trunk(r.inbound, nil, u.SipTrunkId)
		if err != nil {
			return nil, err
		}
		t := proto.CloneOf(u.GetReplace())
		if t == nil {
			if u.GetUpdate() == nil {
				return nil, status.Error(codes.InvalidArgument, "set replace to the whole trunk, or update to the fields that change")
			}
			if t, err = updatedInbound(proto.CloneOf(old), u.GetUpdate()); err != nil {
				return nil, err
			}
		}
		t.SipTrunkId, t.CreatedAt, t.AuthPassword = old.SipTrunkId, old.CreatedAt, updatedPassword(old, t)
		return r.putInbound(ctx, tx, t)
	})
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
	for _, f := range []struct{ field, by *string }{
		{&t.Name, u.Name}, {&t.Metadata, u.Metadata}, {&t.AuthUsername, u.AuthUsername}, {&t.AuthPassword, u.AuthPassword}, {&t.AuthRealm, u.AuthRealm},
	} {
		if f.by != nil {
			*f.field = *f.by
		}
	}
	updateMedia(&t.Media, &t.MediaEncryption, u.Media, u.MediaEncryption) //nolint:staticcheck // deprecated, but backends still send it
	return t, nil
}

func (r *Registry) putInbound(ctx context.Context, tx *store.Tx, t *livekit.SIPInboundTrunkInfo) (*livekit.SIPInboundTrunkInfo, error) {
	if err := r.checkInbound(t); err != nil {
		return nil, err
	}
	t.UpdatedAt = timestamppb.New(time.Now())
	if err := r.inbound.CommitIn(ctx, tx, t.SipTrunkId, t); err != nil {
		return nil, err
	}
	t.AuthPassword = ""
	return t, nil
}

func (r *Registry) getInbound(ctx context.Context, q *livekit.GetSIPInboundTrunkRequest) (*livekit.GetSIPInboundTrunkResponse, error) {
	t, err := trunk(r.inbound, r.Scope(ctx), q.SipTrunkId)
	if err != nil {
		return nil, err
	}
	t.AuthPassword = ""
	return &livekit.GetSIPInboundTrunkResponse{Trunk: t}, nil
}

func (r *Registry) listInbound(ctx context.Context, l *livekit.ListSIPInboundTrunkRequest) (*livekit.ListSIPInboundTrunkResponse, error) {
	out := &livekit.ListSIPInboundTrunkResponse{Items: filterTrunks(r.InboundTrunks(), r.Scope(ctx), l.TrunkIds, l.Numbers, l.Page)}
	for _, t := range out.Items {
		t.AuthPassword = ""
	}
	return out, nil
}
