package api

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/auth"
	"maille/node/shared"
	"maille/proto/livekit"
)

// sipRules is the key prefix of dispatch rules in the shared store.
const sipRules = SIPEntries + "rule/"

// ruleTTL is the lifetime of a rule that is never updated. It is the longest that the shared store allows.
const ruleTTL = 10 * 365 * 24 * time.Hour

var (
	sipAdmin = requireGrant(func(g *auth.Grants) bool { return g.SIPAdmin }, "sip.admin")
	sipCall  = requireGrant(func(g *auth.Grants) bool { return g.SIPCall }, "sip.call")
)

type sip struct {
	mesh    Mesh
	records *shared.Store
	now     func() time.Time
}

// SIP returns the methods of the livekit.SIP service. Trunks and dispatch rules are stored for use by package phone,
// which handles inbound and outbound calls.
func SIP(mesh Mesh, records *shared.Store, now func() time.Time) map[string]Method {
	s := sip{mesh, records, now}
	return map[string]Method{
		"SIP/CreateSIPDispatchRule": NewMethod(sipAdmin, s.create),
		"SIP/UpdateSIPDispatchRule": NewMethod(sipAdmin, s.update),
		"SIP/ListSIPDispatchRule":   NewMethod(sipAdmin, s.list),
		"SIP/DeleteSIPDispatchRule": NewMethod(sipAdmin, s.delete),
		"SIP/CreateSIPInboundTrunk": NewMethod(sipAdmin, s.createTrunk),
		"SIP/UpdateSIPInboundTrunk": NewMethod(sipAdmin, s.updateTrunk),
		"SIP/GetSIPInboundTrunk":    NewMethod(sipAdmin, s.getTrunk),
		"SIP/ListSIPInboundTrunk":   NewMethod(sipAdmin, s.listTrunks),

		"SIP/CreateSIPOutboundTrunk": NewMethod(sipAdmin, s.createOutbound),
		"SIP/UpdateSIPOutboundTrunk": NewMethod(sipAdmin, s.updateOutbound),
		"SIP/GetSIPOutboundTrunk":    NewMethod(sipAdmin, s.getOutbound),
		"SIP/ListSIPOutboundTrunk":   NewMethod(sipAdmin, s.listOutbound),

		"SIP/CreateSIPTrunk": NewMethod(sipAdmin, rejectLegacyTrunk),
		"SIP/ListSIPTrunk":   NewMethod(sipAdmin, s.listAllTrunks),
		"SIP/DeleteSIPTrunk": NewMethod(sipAdmin, s.deleteTrunk),

		"SIP/CreateSIPParticipant":   NewMethod(sipCall, s.call).withTimeout(answerTimeout),
		"SIP/TransferSIPParticipant": NewMethod(sipTransfer, s.transfer).withTimeout(answerTimeout),
	}
}

// rejectLegacyTrunk rejects CreateSIPTrunk, which LiveKit's server has also removed.
func rejectLegacyTrunk(context.Context, *emptypb.Empty) (*emptypb.Empty, error) {
	return nil, status.Error(codes.Unimplemented, "CreateSIPTrunk is not supported: use CreateSIPInboundTrunk or CreateSIPOutboundTrunk")
}

func (s sip) create(_ context.Context, c *livekit.CreateSIPDispatchRuleRequest) (*livekit.SIPDispatchRuleInfo, error) {
	rule := c.DispatchRule
	if rule == nil {
		rule = &livekit.SIPDispatchRuleInfo{
			Rule: c.GetRule(), TrunkIds: c.GetTrunkIds(), HidePhoneNumber: c.GetHidePhoneNumber(), Name: c.GetName(), Metadata: c.GetMetadata(),
			InboundNumbers: c.GetInboundNumbers(), Attributes: c.GetAttributes(), RoomPreset: c.GetRoomPreset(), RoomConfig: c.GetRoomConfig(),
		}
	}
	rule.SipDispatchRuleId = "SDR_" + rand.Text()[:12]
	rule.CreatedAt = timestamppb.New(s.now())
	return s.put(rule)
}

func (s sip) update(_ context.Context, u *livekit.UpdateSIPDispatchRuleRequest) (*livekit.SIPDispatchRuleInfo, error) {
	old, err := s.get(u.SipDispatchRuleId)
	if err != nil {
		return nil, err
	}
	rule := u.GetReplace()
	if rule == nil {
		if u.GetUpdate() == nil {
			return nil, status.Error(codes.InvalidArgument, "set replace to the whole rule, or update to the fields that change")
		}
		if rule, err = updated(old, u.GetUpdate()); err != nil {
			return nil, err
		}
	}
	rule.SipDispatchRuleId, rule.CreatedAt = old.SipDispatchRuleId, old.CreatedAt
	return s.put(rule)
}

func (s sip) put(rule *livekit.SIPDispatchRuleInfo) (*livekit.SIPDispatchRuleInfo, error) {
	direct, individual, callee := rule.Rule.GetDispatchRuleDirect(), rule.Rule.GetDispatchRuleIndividual(), rule.Rule.GetDispatchRuleCallee()
	if direct == nil && individual == nil && callee == nil || direct != nil && direct.RoomName == "" {
		return nil, status.Error(codes.InvalidArgument, "the rule does not specify a room: set rule.dispatch_rule_direct.room_name")
	}
	for _, other := range DispatchRules(s.records) {
		if other.SipDispatchRuleId != rule.SipDispatchRuleId && conflict(other, rule) {
			return nil, status.Errorf(codes.AlreadyExists, "rule %s already exists for the same trunk, number and PIN", other.SipDispatchRuleId)
		}
	}
	rule.UpdatedAt = timestamppb.New(s.now())
	b, err := proto.Marshal(rule)
	if err == nil {
		err = s.records.Put(sipRules+rule.SipDispatchRuleId, b, ruleTTL)
	}
	if err != nil {
		return nil, status.Error(codes.ResourceExhausted, err.Error())
	}
	return rule, nil
}

// conflict reports whether both rules could match the same caller.
func conflict(a, b *livekit.SIPDispatchRuleInfo) bool {
	return pin(a) == pin(b) && overlap(a.TrunkIds, b.TrunkIds) && overlap(a.InboundNumbers, b.InboundNumbers) && overlap(a.Numbers, b.Numbers)
}

func pin(r *livekit.SIPDispatchRuleInfo) string {
	return r.Rule.GetDispatchRuleDirect().GetPin() + r.Rule.GetDispatchRuleIndividual().GetPin() + r.Rule.GetDispatchRuleCallee().GetPin()
}

// overlap reports whether two lists share an element. An empty list matches everything.
func overlap(a, b []string) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

func (s sip) get(id string) (*livekit.SIPDispatchRuleInfo, error) {
	rule := new(livekit.SIPDispatchRuleInfo)
	b, ok := s.records.Get(sipRules + id)
	if !ok || proto.Unmarshal(b, rule) != nil {
		return nil, status.Errorf(codes.NotFound, "requested sip dispatch rule does not exist: %q", id)
	}
	return rule, nil
}

func (s sip) list(_ context.Context, l *livekit.ListSIPDispatchRuleRequest) (*livekit.ListSIPDispatchRuleResponse, error) {
	out := new(livekit.ListSIPDispatchRuleResponse)
	for _, rule := range DispatchRules(s.records) {
		if len(l.DispatchRuleIds) > 0 && !slices.Contains(l.DispatchRuleIds, rule.SipDispatchRuleId) ||
			len(l.TrunkIds) > 0 && !overlap(l.TrunkIds, rule.TrunkIds) || rule.SipDispatchRuleId <= l.Page.GetAfterId() {
			continue
		}
		if n := int(l.Page.GetLimit()); n > 0 && len(out.Items) == n {
			break
		}
		out.Items = append(out.Items, rule)
	}
	return out, nil
}

func (s sip) delete(_ context.Context, d *livekit.DeleteSIPDispatchRuleRequest) (*livekit.SIPDispatchRuleInfo, error) {
	rule, err := s.get(d.SipDispatchRuleId)
	if err == nil {
		s.records.Delete(sipRules + d.SipDispatchRuleId)
	}
	return rule, err
}
