package sip

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"

	"maille/proto/livekit"
)

const (
	// maxHeaders limits how many headers are mapped to or from attributes. maxHeader limits the size of each header, in
	// bytes.
	maxHeaders = 64
	maxHeader  = 1 << 10
)

// reservedHeaders are managed by the SIP stack and cannot be set by users.
var reservedHeaders = []string{
	"from", "f", "to", "t", "via", "v", "call-id", "i", "cseq", "contact", "m", "max-forwards", "route", "record-route", "content-type", "c",
	"content-length", "l", "content-encoding", "e", "authorization", "proxy-authorization", "require", "proxy-require", "supported", "k",
	"refer-to", "r",
}

// checkHeader validates a custom header.
func checkHeader(name, value string) error {
	switch {
	case name == "" || strings.ContainsFunc(name, func(r rune) bool { // RFC 3261 section 25.1, token
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("-.!%*_+`'~", r)
	}):
		return fmt.Errorf("headers contains the invalid name %q: use letters, digits and hyphens", name)
	case slices.Contains(reservedHeaders, strings.ToLower(name)):
		return fmt.Errorf("headers contains %q, which is set by the server: use a name that starts with X-", name)
	case len(name)+len(value) > maxHeader || strings.ContainsFunc(value, isControl):
		return fmt.Errorf("the value of header %q contains line breaks or is longer than %d bytes", name, maxHeader)
	}
	return nil
}

func isControl(r rune) bool { return r < ' ' || r == 0x7f }

// headers converts the valid entries of all to SIP headers, sorted by name.
func headers(all map[string]string) (out []sip.Header) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if checkHeader(name, all[name]) == nil && len(out) < maxHeaders {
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
		name, value := strings.ToLower(h.Name()), strings.ToValidUTF8(h.Value(), "")
		if len(value) > maxHeader || len(out) >= maxHeaders || strings.HasSuffix(name, "authorization") { // authorization headers are derived from the trunk's password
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
