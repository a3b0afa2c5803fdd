package api

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/proto/livekit"
)

// sipOut is the key prefix of outbound trunks in the shared store.
const sipOut = SIPEntries + "out/"

func (s sip) createOutbound(_ context.Context, c *livekit.CreateSIPOutboundTrunkRequest) (*livekit.SIPOutboundTrunkInfo, error) {
	t := c.Trunk
	if t == nil {
		return nil, status.Error(codes.InvalidArgument, "trunk is missing")
	}
	t.SipTrunkId = "ST_" + rand.Text()[:12]
	t.CreatedAt = timestamppb.New(s.now())
	return s.putOutbound(t)
}

func (s sip) updateOutbound(_ context.Context, u *livekit.UpdateSIPOutboundTrunkRequest) (*livekit.SIPOutboundTrunkInfo, error) {
	old := new(livekit.SIPOutboundTrunkInfo)
	if err := s.load(sipOut, u.SipTrunkId, old); err != nil {
		return nil, err
	}
	t := u.GetReplace()
	if t == nil {
		if u.GetUpdate() == nil {
			return nil, status.Error(codes.InvalidArgument, "set replace to the whole trunk, or update to the fields that change")
		}
		var err error
		if t, err = updatedOutbound(proto.CloneOf(old), u.GetUpdate()); err != nil {
			return nil, err
		}
	}
	t.SipTrunkId, t.CreatedAt, t.AuthPassword = old.SipTrunkId, old.CreatedAt, updatedPassword(old, t)
	return s.putOutbound(t)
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
	if u.Media != nil {
		t.Media = u.Media
	}
	return t, nil
}

func (s sip) putOutbound(t *livekit.SIPOutboundTrunkInfo) (*livekit.SIPOutboundTrunkInfo, error) {
	if t.Address == "" || strings.ContainsAny(t.Address, "@;/ ") || strings.HasPrefix(t.Address, "sip:") || strings.HasPrefix(t.Address, "sips:") {
		return nil, status.Errorf(codes.InvalidArgument, "address is %q: set it to the SIP provider's host or host:port, without the sip: scheme", t.Address)
	}
	if len(t.Numbers) == 0 {
		return nil, status.Error(codes.InvalidArgument, "numbers is empty: set it to the phone numbers to use as caller ID")
	}
	t.UpdatedAt = timestamppb.New(s.now())
	if err := s.store(sipOut+t.SipTrunkId, t); err != nil {
		return nil, err
	}
	t.AuthPassword = ""
	return t, nil
}

func (s sip) getOutbound(_ context.Context, q *livekit.GetSIPOutboundTrunkRequest) (*livekit.GetSIPOutboundTrunkResponse, error) {
	t := new(livekit.SIPOutboundTrunkInfo)
	if err := s.load(sipOut, q.SipTrunkId, t); err != nil {
		return nil, err
	}
	t.AuthPassword = ""
	return &livekit.GetSIPOutboundTrunkResponse{Trunk: t}, nil
}

func (s sip) listOutbound(_ context.Context, l *livekit.ListSIPOutboundTrunkRequest) (*livekit.ListSIPOutboundTrunkResponse, error) {
	all := entries[livekit.SIPOutboundTrunkInfo](s.records, sipOut)
	out := &livekit.ListSIPOutboundTrunkResponse{Items: filterTrunks(all, l.TrunkIds, l.Numbers, l.Page)}
	for _, t := range out.Items {
		t.AuthPassword = ""
	}
	return out, nil
}

// listAllTrunks serves older clients that do not distinguish inbound from outbound trunks.
func (s sip) listAllTrunks(_ context.Context, l *livekit.ListSIPTrunkRequest) (*livekit.ListSIPTrunkResponse, error) {
	var all []*livekit.SIPTrunkInfo
	for _, t := range Trunks(s.records) {
		all = append(all, inboundInfo(t))
	}
	for _, t := range entries[livekit.SIPOutboundTrunkInfo](s.records, sipOut) {
		all = append(all, outboundInfo(t))
	}
	slices.SortFunc(all, func(a, b *livekit.SIPTrunkInfo) int { return strings.Compare(a.SipTrunkId, b.SipTrunkId) })
	return &livekit.ListSIPTrunkResponse{Items: filterTrunks(all, nil, nil, l.Page)}, nil
}

// deleteTrunk deletes an inbound or outbound trunk.
func (s sip) deleteTrunk(_ context.Context, d *livekit.DeleteSIPTrunkRequest) (*livekit.SIPTrunkInfo, error) {
	out := new(livekit.SIPOutboundTrunkInfo)
	if s.load(sipOut, d.SipTrunkId, out) == nil {
		s.records.Delete(sipOut + d.SipTrunkId)
		return outboundInfo(out), nil
	}
	in, err := s.trunk(d.SipTrunkId)
	if err != nil {
		return nil, err
	}
	s.records.Delete(sipTrunks + d.SipTrunkId)
	return inboundInfo(in), nil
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
