package registry

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/node/sip/siptext"
	"maille/proto/livekit"
)

// inlinePrefix starts the name of an inline trunk, which continues with its hostname.
const inlinePrefix = "inline:"

// InlineTrunk validates the trunk in a CreateSIPParticipant request and converts it to an outbound trunk without an ID.
// The trunk is not stored.
func (r *Registry) InlineTrunk(scope *config.Scope, c *livekit.SIPOutboundConfig) (*livekit.SIPOutboundTrunkInfo, error) {
	t := &livekit.SIPOutboundTrunkInfo{
		Name: inlinePrefix + c.Hostname, Address: c.Hostname, Transport: c.Transport, FromHost: c.FromHost,
		AuthUsername: c.AuthUsername, AuthPassword: c.AuthPassword,
		HeadersToAttributes: c.HeadersToAttributes, AttributesToHeaders: c.AttributesToHeaders,
	}
	if !isAddress(c.Hostname) { // the error is logged, and a URI can contain a password
		return nil, invalid("trunk.hostname is invalid: set it to the SIP provider's host or host:port, without the sip: scheme")
	}
	if max(len(c.HeadersToAttributes), len(c.AttributesToHeaders)) > siptext.MaxHeaders {
		return nil, invalid("trunk maps more than %d headers", siptext.MaxHeaders)
	}
	if err := cmp.Or(CheckDialing(t), checkText("auth_password", t.AuthPassword), r.checkTrunk(t)); err != nil {
		return nil, invalid("trunk.%s", status.Convert(err).Message())
	}
	if scope != nil && !allowsInline(scope, t.Name) {
		return nil, status.Errorf(codes.PermissionDenied,
			"keys of the scope %q cannot use this inline trunk: pass a sip_trunk_id, or add %q to the scope's sip_trunks", scope.Name, t.Name)
	}
	return t, nil
}

// allowsInline reports whether a scope names an inline trunk explicitly. A pattern such as * does not count: an inline
// trunk can point to any provider that trusts the nodes' addresses, so it amounts to creating a trunk.
func allowsInline(scope *config.Scope, name string) bool {
	explicit := config.Scope{SIPTrunks: slices.DeleteFunc(slices.Clone(scope.SIPTrunks), func(pattern string) bool {
		return !strings.HasPrefix(pattern, inlinePrefix)
	})}
	return explicit.AllowsTrunk("", name)
}
