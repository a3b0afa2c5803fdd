package sip

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"

	"maille/node/room/sid"
	"maille/node/sip/number"
	"maille/node/sip/siptext"
)

// caller identifies the parties of a call, as given in the INVITE. For outbound calls too, calling is the phone's
// number and called is the trunk's number. All text is valid UTF-8 without control characters.
type caller struct {
	calling, called       string            // phone numbers, in the trunk's format but without escapes and parameters
	rawCalling, rawCalled string            // user parts of the URIs, as received
	region                string            // country of national numbers; empty if unknown
	withheld              bool              // calling selects trunks and rules, but must not be shown to anyone
	host                  string            // host part of the caller's URI
	trunk                 string            // trunk ID
	address               netip.Addr        // address of the trunk
	callID, tag           string            // SIP Call-ID and tag
	ticket                string            // set if another node transferred the call
	id                    string            // our ID for this call
	headers               map[string]string // attributes derived from SIP headers
}

// callerOf reads the parties of an INVITE. Together with toAttributes, it is the only way for an INVITE's text to reach
// the rest of the node.
func callerOf(req *sip.Request, address netip.Addr) caller {
	from := req.From()
	tag, _ := from.Params.Get("tag")
	ticket, _ := req.Recipient.UriParams.Get(ticketParameter)
	who := caller{
		rawCalling: userOf(from.Address), host: siptext.Decode(from.Address.Host), callID: siptext.Decode(req.CallID().Value()),
		tag: siptext.Decode(tag), ticket: siptext.Decode(ticket), address: address, id: sid.New("SCL_"),
	}
	who.calling = number.Clean(who.rawCalling)
	who.withheld = isAnonymous(who.rawCalling, who.host) || asksForPrivacy(req)
	if !number.Is(who.calling) {
		who.calling = cmp.Or(assertedNumber(req), who.calling)
	}
	return who.callingTo(cmp.Or(userOf(req.Recipient), userOf(req.To().Address)))
}

// callingTo returns c with another called party, given as the user part of a URI.
func (c caller) callingTo(user string) caller {
	c.called, c.rawCalled = number.Clean(user), user
	return c
}

// tooLong reports whether the INVITE's text exceeds the limits.
func (c caller) tooLong() bool {
	return max(len(c.calling), len(c.called), len(c.host), len(c.callID), len(c.tag)) > maxNumber ||
		max(len(c.rawCalling), len(c.rawCalled)) > siptext.MaxHeader
}

// userOf returns the user part of a SIP URI, or the equivalent of a tel URI (RFC 3261 section 19.1.6).
func userOf(uri sip.Uri) string {
	if uri.Scheme != "tel" {
		return siptext.Decode(uri.User)
	}
	text := siptext.Decode(uri.Raw())
	digits, _, _ := strings.Cut(text, ";")
	return number.Compact(digits) + text[len(digits):]
}

// assertedNumber returns the first telephone number in P-Asserted-Identity, or "". The header can hold a SIP URI and a
// tel URI (RFC 3325 section 9.1).
func assertedNumber(req *sip.Request) string {
	for _, h := range req.GetHeaders("P-Asserted-Identity") {
		if len(h.Value()) > siptext.MaxHeader {
			continue
		}
		for _, value := range splitAddresses(h.Value()) {
			var uri sip.Uri
			if _, err := sip.ParseAddressValue(strings.TrimSpace(value), &uri, nil); err == nil {
				if n := number.Clean(userOf(uri)); number.Is(n) {
					return n
				}
			}
		}
	}
	return ""
}

// splitAddresses splits a header value at the commas outside of display names.
func splitAddresses(list string) (out []string) {
	start, quoted := 0, false
	for i := 0; i < len(list); i++ {
		switch c := list[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			out, start = append(out, list[start:i]), i+1
		}
	}
	return append(out, list[start:])
}

// anonymous replaces a withheld number (RFC 3323 section 4.1.1.3).
const anonymous = "anonymous"

// isAnonymous reports whether a From URI is a placeholder. Gateways also use the names of ISUP's presentation states.
func isAnonymous(user, host string) bool {
	user, _, _ = strings.Cut(strings.ToLower(user), ";")
	return slices.Contains([]string{anonymous, "restricted", "unavailable", "unknown"}, user) || strings.EqualFold(host, "anonymous.invalid")
}

// asksForPrivacy reports whether the caller withholds their identity, with Privacy (RFC 3323 section 4.2, RFC 3325
// section 9.3) or with its predecessor, a parameter of Remote-Party-ID.
func asksForPrivacy(req *sip.Request) bool {
	has := func(header string, values ...string) bool {
		return slices.ContainsFunc(req.GetHeaders(header), func(h sip.Header) bool {
			words := strings.FieldsFunc(strings.ToLower(h.Value()), func(r rune) bool { return strings.ContainsRune("; ,\t", r) })
			return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(values, word) })
		})
	}
	return has("Privacy", "id", "user", "header") || has("Remote-Party-ID", "privacy=full", "privacy=uri")
}

// identifyingHeaders name or locate the caller (RFC 5379 section 4.1). Single letters are compact forms.
var identifyingHeaders = []string{
	"from", "f", "contact", "m", "p-asserted-identity", "p-preferred-identity", "remote-party-id", "identity", "y", "reply-to",
	"call-info", "organization", "subject", "s", "user-agent", "geolocation", "p-access-network-info",
}

// shownHeaders returns the headers of the caller's INVITE that may become attributes.
func (c caller) shownHeaders(req *sip.Request) []sip.Header {
	return slices.DeleteFunc(slices.Clone(req.Headers()), func(h sip.Header) bool {
		return c.withheld && slices.Contains(identifyingHeaders, strings.ToLower(h.Name()))
	})
}

// subscriberDigits is the number of trailing digits by which a withheld number is recognized in any format.
const subscriberDigits = 7

// disclosed returns the attributes that do not contain a withheld number. Trunks repeat the number in headers of their
// own, and some in the Call-ID.
func (c caller) disclosed(attributes map[string]string) map[string]string {
	if digits := number.Compact(c.calling); c.withheld && number.Is(digits) && len(digits) >= subscriberDigits {
		attributes = maps.Clone(attributes)
		maps.DeleteFunc(attributes, func(_, value string) bool {
			return strings.Contains(number.Compact(value), digits[len(digits)-subscriberDigits:])
		})
	}
	return attributes
}

// fit says how a list of numbers in a trunk or dispatch rule matches a call. Lower is more specific.
type fit int

const (
	identical  fit = iota // the list contains the text that the trunk sent
	equivalent            // the list contains the same number in another form
	unlimited             // the list is empty
	excluded
)

func fitOf(list []string, raw, clean string, same func(listed string) bool) fit {
	switch {
	case len(list) == 0:
		return unlimited
	case slices.ContainsFunc(list, func(listed string) bool { return number.Identical(listed, cmp.Or(raw, clean)) }):
		return identical
	case slices.ContainsFunc(list, same):
		return equivalent
	}
	return excluded
}

// callingFit matches the calling number. A national number belongs to the trunk's country, not to that of the listed
// number: 0612345678 from a French trunk is not +31612345678.
func (c caller) callingFit(list []string) fit {
	return fitOf(list, c.rawCalling, c.calling, func(listed string) bool {
		return number.Equivalent(listed, c.calling, c.region)
	})
}

// calledFit matches the called number. A trunk delivers a number in the national format of that number's own country.
func (c caller) calledFit(list []string) fit {
	return fitOf(list, c.rawCalled, c.called, c.isCalled)
}

func (c caller) isCalled(listed string) bool {
	return number.Similar(listed, c.called) &&
		number.Equivalent(listed, c.called, cmp.Or(number.Region(c.called, listed), c.region))
}

// through returns c as a call on trunk t. The country is that of the called number, or else of the trunk's other numbers.
func (c caller) through(t *trunk) caller {
	hints := []string{c.called}
	if i := slices.IndexFunc(t.Numbers, c.isCalled); i >= 0 {
		hints = append(hints, t.Numbers[i])
	}
	if c.trunk, c.region = t.SipTrunkId, number.Region(hints...); c.region == "" {
		c.region = number.Region(t.Numbers...)
	}
	return c
}
