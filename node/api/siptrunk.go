package api

import (
	"context"
	"crypto/rand"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/config"
	"maille/node/shared"
	"maille/proto/livekit"
)

// SIPEntries is the key prefix of all SIP entries in the shared store.
const SIPEntries = "sip/"

const sipTrunks = SIPEntries + "trunk/"

// Trunks returns the inbound trunks that were created through the API.
func Trunks(records *shared.Store) []*livekit.SIPInboundTrunkInfo {
	return entries[livekit.SIPInboundTrunkInfo](records, sipTrunks)
}

// DispatchRules returns the rules that route inbound calls to rooms.
func DispatchRules(records *shared.Store) []*livekit.SIPDispatchRuleInfo {
	return entries[livekit.SIPDispatchRuleInfo](records, sipRules)
}

func entries[M any, Message interface {
	*M
	proto.Message
}](records *shared.Store, prefix string) (out []*M) {
	for _, r := range records.List(prefix) {
		m := new(M)
		if proto.Unmarshal(r.Value, Message(m)) == nil {
			out = append(out, m)
		}
	}
	return out
}

func (s sip) createTrunk(_ context.Context, c *livekit.CreateSIPInboundTrunkRequest) (*livekit.SIPInboundTrunkInfo, error) {
	t := c.Trunk
	if t == nil {
		return nil, status.Error(codes.InvalidArgument, "trunk is missing")
	}
	t.SipTrunkId = "ST_" + rand.Text()[:12]
	t.CreatedAt = timestamppb.New(s.now())
	return s.putTrunk(t)
}

func (s sip) updateTrunk(_ context.Context, u *livekit.UpdateSIPInboundTrunkRequest) (*livekit.SIPInboundTrunkInfo, error) {
	old, err := s.trunk(u.SipTrunkId)
	if err != nil {
		return nil, err
	}
	t := u.GetReplace()
	if t == nil {
		if u.GetUpdate() == nil {
			return nil, status.Error(codes.InvalidArgument, "set replace to the whole trunk, or update to the fields that change")
		}
		if t, err = updatedTrunk(proto.CloneOf(old), u.GetUpdate()); err != nil {
			return nil, err
		}
	}
	t.SipTrunkId, t.CreatedAt, t.AuthPassword = old.SipTrunkId, old.CreatedAt, updatedPassword(old, t)
	return s.putTrunk(t)
}

func updatedTrunk(t *livekit.SIPInboundTrunkInfo, u *livekit.SIPInboundTrunkUpdate) (_ *livekit.SIPInboundTrunkInfo, err error) {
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
	if u.Media != nil {
		t.Media = u.Media
	}
	return t, nil
}

// putTrunk rejects trunks that would accept calls from anyone. LiveKit's server is more permissive and accepts them if
// they list a phone number.
func (s sip) putTrunk(t *livekit.SIPInboundTrunkInfo) (*livekit.SIPInboundTrunkInfo, error) {
	if len(t.AllowedAddresses) == 0 && (t.AuthUsername == "" || t.AuthPassword == "") {
		return nil, status.Error(codes.InvalidArgument,
			"the trunk would accept calls from anyone: set allowed_addresses to the SIP provider's addresses, or set auth_username and auth_password")
	}
	for _, a := range t.AllowedAddresses {
		if _, err := config.ParseNetwork(a); err != nil {
			return nil, status.Errorf(codes.InvalidArgument, "allowed_addresses contains %q, which is not an IP address or network", a)
		}
	}
	t.UpdatedAt = timestamppb.New(s.now())
	if err := s.store(sipTrunks+t.SipTrunkId, t); err != nil {
		return nil, err
	}
	t.AuthPassword = ""
	return t, nil
}

func (s sip) trunk(id string) (*livekit.SIPInboundTrunkInfo, error) {
	t := new(livekit.SIPInboundTrunkInfo)
	return t, s.load(sipTrunks, id, t)
}

func (s sip) getTrunk(_ context.Context, q *livekit.GetSIPInboundTrunkRequest) (*livekit.GetSIPInboundTrunkResponse, error) {
	t, err := s.trunk(q.SipTrunkId)
	if err != nil {
		return nil, err
	}
	t.AuthPassword = ""
	return &livekit.GetSIPInboundTrunkResponse{Trunk: t}, nil
}

func (s sip) listTrunks(_ context.Context, l *livekit.ListSIPInboundTrunkRequest) (*livekit.ListSIPInboundTrunkResponse, error) {
	out := &livekit.ListSIPInboundTrunkResponse{Items: filterTrunks(Trunks(s.records), l.TrunkIds, l.Numbers, l.Page)}
	for _, t := range out.Items {
		t.AuthPassword = ""
	}
	return out, nil
}

// store writes a trunk to the shared store.
func (s sip) store(key string, t proto.Message) error {
	b, err := proto.Marshal(t)
	if err == nil {
		err = s.records.Put(key, b, ruleTTL)
	}
	if err != nil {
		return status.Error(codes.ResourceExhausted, err.Error())
	}
	return nil
}

// load reads a trunk including its password, which must never appear in a response.
func (s sip) load(prefix, id string, t proto.Message) error {
	b, ok := s.records.Get(prefix + id)
	if !ok || proto.Unmarshal(b, t) != nil {
		return status.Errorf(codes.NotFound, "requested sip trunk does not exist: %q", id)
	}
	return nil
}

// updatedPassword returns a trunk's password after an update. Responses omit the password, so a client that sends back
// a trunk it received must not erase it.
func updatedPassword(old, t interface {
	GetAuthUsername() string
	GetAuthPassword() string
},
) string {
	if t.GetAuthPassword() == "" && t.GetAuthUsername() == old.GetAuthUsername() {
		return old.GetAuthPassword()
	}
	return t.GetAuthPassword()
}

// filterTrunks returns the trunks that match a list request. A trunk without numbers matches every number.
func filterTrunks[T interface{ GetSipTrunkId() string }](all []T, ids, numbers []string, page *livekit.Pagination) (out []T) {
	for _, t := range all {
		own, ok := any(t).(interface{ GetNumbers() []string })
		if len(ids) > 0 && !slices.Contains(ids, t.GetSipTrunkId()) || ok && len(numbers) > 0 && !overlap(numbers, own.GetNumbers()) ||
			t.GetSipTrunkId() <= page.GetAfterId() {
			continue
		}
		if n := int(page.GetLimit()); n > 0 && len(out) == n {
			break
		}
		out = append(out, t)
	}
	return out
}
