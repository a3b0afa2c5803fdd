package sip

import (
	"maps"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"

	"maille/node/sip/siptext"
	"maille/proto/livekit"
)

// headers converts the valid entries of all to SIP headers, sorted by name.
func headers(all map[string]string) (out []sip.Header) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if siptext.CheckHeader(name, all[name]) == nil && len(out) < siptext.MaxHeaders {
			out = append(out, sip.NewHeader(name, all[name]))
		}
	}
	return out
}

// toAttributes converts a message's headers to the participant attributes that a trunk asks for: those mapped
// explicitly in names, and the sip.h.* attributes selected by which.
func toAttributes(all []sip.Header, names map[string]string, which livekit.SIPHeaderOptions) map[string]string {
	out := make(map[string]string)
	for _, h := range all {
		name, value := strings.ToLower(siptext.Decode(h.Name())), siptext.Decode(h.Value())
		if max(len(name), len(value)) > siptext.MaxHeader || len(out) >= siptext.MaxHeaders || strings.HasSuffix(name, "authorization") { // authorization headers are derived from the trunk's password
			continue
		}
		if which == livekit.SIPHeaderOptions_SIP_ALL_HEADERS || which == livekit.SIPHeaderOptions_SIP_X_HEADERS && strings.HasPrefix(name, "x-") {
			out["sip.h."+name] = value
		}
		for header, attribute := range names {
			if strings.EqualFold(header, name) {
				out[attribute] = value
			}
		}
	}
	return out
}

// fromAttributes returns the request headers that the trunk derives from the caller's attributes.
func (c *call) fromAttributes() []sip.Header {
	v := c.active.Load()
	if v == nil || len(c.trunk.AttributesToHeaders) == 0 {
		return nil
	}
	has, out := v.participant.Attributes(), make(map[string]string)
	for attribute, header := range c.trunk.AttributesToHeaders {
		if value := has[attribute]; value != "" {
			out[header] = value
		}
	}
	return headers(out)
}
