package registry

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/config"
	"maille/node/signal"
	"maille/node/sip/siptext"
	"maille/placement/state"
	"maille/proto/livekit"
)

func invalid(format string, args ...any) error {
	return status.Errorf(codes.InvalidArgument, format, args...)
}

func (r *Registry) checkRule(rule *livekit.SIPDispatchRuleInfo) error {
	direct, individual, callee := rule.Rule.GetDispatchRuleDirect(), rule.Rule.GetDispatchRuleIndividual(), rule.Rule.GetDispatchRuleCallee()
	switch {
	case direct == nil && individual == nil && callee == nil || direct != nil && direct.RoomName == "":
		return invalid("the rule does not specify a room: set rule.dispatch_rule_direct.room_name")
	case len(RoomOf(rule)) > state.MaxName:
		return invalid("the room name or prefix is longer than %d bytes", state.MaxName)
	case len(PINOf(rule)) > config.MaxPINLength:
		return invalid("pin is longer than %d digits", config.MaxPINLength)
	}
	return cmp.Or(
		CheckParticipant(rule.Metadata, rule.Attributes), r.checkRoomConfig(rule), checkAgentSplit(rule), r.CheckMedia(rule.Media),
		CheckEnum("media_encryption", rule.MediaEncryption), //nolint:staticcheck // deprecated, but backends still send it
	)
}

// CheckParticipant applies a client's size limits to the metadata and attributes of a phone participant.
func CheckParticipant(metadata string, attributes map[string]string) error {
	size := 0
	for name, value := range attributes {
		size += len(name) + len(value)
	}
	if len(metadata) > signal.MaxMetadata || size > signal.MaxAttributes {
		return invalid("a participant's metadata is limited to %d bytes, and its attributes to %d bytes", signal.MaxMetadata, signal.MaxAttributes)
	}
	return nil
}

// checkInbound rejects trunks that would accept calls from anyone. LiveKit's server is more permissive and accepts them
// if they list a phone number.
func (r *Registry) checkInbound(old, t *livekit.SIPInboundTrunkInfo) error {
	if len(t.AllowedAddresses) == 0 && (t.AuthUsername == "" || t.AuthPassword == "") {
		return invalid("the trunk would accept calls from anyone: set allowed_addresses to the SIP provider's addresses, or set auth_username and auth_password")
	}
	return cmp.Or(
		checkText("auth_username", t.AuthUsername), checkText("auth_realm", t.AuthRealm),
		checkText("numbers", t.Numbers...), checkText("allowed_numbers", t.AllowedNumbers...),
		checkUsableInbound(old, t), r.checkTrunk(t),
	)
}

func (r *Registry) checkOutbound(old, t *livekit.SIPOutboundTrunkInfo) error {
	if len(t.Numbers) == 0 {
		return invalid("numbers is empty: set it to the phone numbers to use as caller ID")
	}
	if err := cmp.Or(CheckDialing(t), checkText("numbers", t.Numbers...), checkUsableOutbound(old, t), r.checkTrunk(t)); err != nil {
		return err
	}
	// Each call checks the resolved address. An IP address can be refused earlier.
	host, _, _ := net.SplitHostPort(t.Address)
	if addr, err := netip.ParseAddr(cmp.Or(host, strings.Trim(t.Address, "[]"))); err == nil {
		if err := r.destinations.Check(addr); err != nil {
			return status.Errorf(codes.PermissionDenied, "address: %v", err)
		}
	}
	return nil
}

// CheckDialing validates the fields of an outbound trunk that an INVITE contains unescaped. Calls must check them too,
// because a stored trunk may never have been validated.
func CheckDialing(t *livekit.SIPOutboundTrunkInfo) error {
	if !isAddress(t.Address) {
		return invalid("address is %.64q: set it to the SIP provider's host or host:port, without the sip: scheme", t.Address)
	}
	if t.FromHost != "" && !siptext.IsHost(t.FromHost) {
		return invalid("from_host is %.64q: set it to a host name or an IP address", t.FromHost)
	}
	return cmp.Or(checkText("auth_username", t.AuthUsername), CheckEnum("transport", t.Transport))
}

// isAddress reports whether s is a host or host:port, and not a URI.
func isAddress(s string) bool {
	return siptext.IsHost(s) && !strings.HasPrefix(s, "sip:") && !strings.HasPrefix(s, "sips:")
}

// checkTrunk validates the fields that inbound and outbound trunks have in common.
func (r *Registry) checkTrunk(t interface {
	GetHeaders() map[string]string
	GetAttributesToHeaders() map[string]string
	GetMediaEncryption() livekit.SIPMediaEncryption
	GetMedia() *livekit.SIPMediaConfig
},
) error {
	skipped := siptext.CheckHeaders(t.GetHeaders())
	for _, name := range t.GetAttributesToHeaders() {
		skipped = cmp.Or(skipped, siptext.CheckHeader(name, ""))
	}
	if skipped != nil {
		r.log.Warn("calls will omit a header of a SIP trunk", "why", skipped)
	}
	return cmp.Or(CheckEnum("media_encryption", t.GetMediaEncryption()), r.CheckMedia(t.GetMedia()))
}

// CheckMedia validates the media settings of a trunk, rule or call. m may be nil.
func (r *Registry) CheckMedia(m *livekit.SIPMediaConfig) error {
	if m.GetOnlyListedCodecs() && ListedCodecs(m) == nil {
		r.log.Warn("SIP media.codecs has no supported codec and is ignored; list opus (rate 48000), G722, PCMA or PCMU (rate 8000)")
	}
	return CheckEnum("media.encryption", m.GetEncryption())
}

// CheckEnum rejects a value that the enum does not define.
func CheckEnum(field string, e protoreflect.Enum) error {
	if e.Descriptor().Values().ByNumber(e.Number()) == nil {
		return invalid("%s has the unknown value %d", field, e.Number())
	}
	return nil
}

func checkText(field string, values ...string) error {
	if slices.ContainsFunc(values, func(s string) bool { return len(s) > siptext.MaxHeader || siptext.HasControl(s) }) {
		return invalid("%s contains control characters or is longer than %d bytes", field, siptext.MaxHeader)
	}
	return nil
}
