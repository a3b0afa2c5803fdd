package registry

import (
	"context"
	"slices"
	"strings"

	"maille/node/config"
	"maille/node/store"
	"maille/proto/livekit"
)

// WatchTrunks calls fn whenever an inbound or outbound trunk changes. fn must not block.
func (r *Registry) WatchTrunks(fn func()) {
	r.inbound.Watch(func(string) { fn() })
	r.outbound.Watch(func(string) { fn() })
}

// listAllTrunks serves older clients that do not distinguish inbound from outbound trunks.
func (r *Registry) listAllTrunks(ctx context.Context, l *livekit.ListSIPTrunkRequest) (*livekit.ListSIPTrunkResponse, error) {
	var all []*livekit.SIPTrunkInfo
	for _, t := range r.InboundTrunks() {
		all = append(all, inboundInfo(t))
	}
	for _, t := range values(r.outbound.List("")) {
		all = append(all, outboundInfo(t))
	}
	slices.SortFunc(all, func(a, b *livekit.SIPTrunkInfo) int { return strings.Compare(a.SipTrunkId, b.SipTrunkId) })
	return &livekit.ListSIPTrunkResponse{Items: filterTrunks(all, r.Scope(ctx), nil, nil, l.Page)}, nil
}

// deleteTrunk deletes an inbound or outbound trunk.
func (r *Registry) deleteTrunk(ctx context.Context, d *livekit.DeleteSIPTrunkRequest) (*livekit.SIPTrunkInfo, error) {
	if err := r.requireUnscoped(ctx); err != nil {
		return nil, err
	}
	return store.Transact(ctx, r.store, func(tx *store.Tx) (*livekit.SIPTrunkInfo, error) {
		if err := tx.Lock(ctx, idLocks, d.SipTrunkId); err != nil {
			return nil, err
		}
		if out, ok := r.outbound.Get(d.SipTrunkId); ok {
			return outboundInfo(out), r.outbound.CommitDeleteIn(ctx, tx, d.SipTrunkId)
		}
		in, err := r.inbound.usable(nil, d.SipTrunkId)
		if err != nil {
			return nil, err
		}
		return inboundInfo(in), r.inbound.CommitDeleteIn(ctx, tx, d.SipTrunkId)
	})
}

func inboundInfo(t *livekit.SIPInboundTrunkInfo) *livekit.SIPTrunkInfo {
	return &livekit.SIPTrunkInfo{
		SipTrunkId: t.SipTrunkId, Kind: livekit.SIPTrunkInfo_TRUNK_INBOUND, Name: t.Name, Metadata: t.Metadata,
		InboundAddresses: t.AllowedAddresses, InboundNumbers: t.AllowedNumbers, InboundUsername: t.AuthUsername,
	}
}

func outboundInfo(t *livekit.SIPOutboundTrunkInfo) *livekit.SIPTrunkInfo {
	return &livekit.SIPTrunkInfo{
		SipTrunkId: t.SipTrunkId, Kind: livekit.SIPTrunkInfo_TRUNK_OUTBOUND, Name: t.Name, Metadata: t.Metadata,
		OutboundAddress: t.Address, OutboundNumber: t.Numbers[0], OutboundUsername: t.AuthUsername, Transport: t.Transport,
	}
}

// listedTrunk is a trunk in any of the API's formats.
type listedTrunk interface {
	GetSipTrunkId() string
	GetName() string
}

// filterTrunks returns the trunks that scope can use and that match a list request. A trunk without numbers matches every number.
func filterTrunks[T listedTrunk](all []T, scope *config.Scope, ids, numbers []string, page *livekit.Pagination) (out []T) {
	for _, t := range all {
		own, ok := any(t).(interface{ GetNumbers() []string })
		if len(ids) > 0 && !slices.Contains(ids, t.GetSipTrunkId()) || ok && len(numbers) > 0 && !overlap(numbers, own.GetNumbers()) ||
			t.GetSipTrunkId() <= page.GetAfterId() || !scope.AllowsTrunk(t.GetSipTrunkId(), t.GetName()) {
			continue
		}
		if n := int(page.GetLimit()); n > 0 && len(out) == n {
			break
		}
		out = append(out, t)
	}
	return out
}
