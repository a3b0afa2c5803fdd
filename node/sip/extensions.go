package sip

import (
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"

	"maille/node/sip/siptext"
)

// requirable lists the option tags that a request may require. 100rel (RFC 3262) constrains only provisional responses
// other than 100, and this node sends none.
var requirable = []string{"timer", "100rel"}

// capabilities returns the headers that tell the remote party which methods, extensions and bodies this node supports.
func capabilities() []sip.Header {
	return []sip.Header{
		sip.NewHeader("Allow", "INVITE, ACK, CANCEL, BYE, OPTIONS, INFO, UPDATE, NOTIFY"),
		sip.NewHeader("Supported", "timer"),
		sip.NewHeader("Accept", "application/sdp, multipart/mixed, application/dtmf-relay"),
	}
}

// tokens returns the comma-separated values of all headers with one of the given names, in lower case. sipgo also
// matches the compact forms of names, except "x" (Session-Expires) and "y" (Identity).
func tokens(m sip.Message, names ...string) (out []string) {
	for _, name := range names {
		for _, h := range m.GetHeaders(name) {
			for token := range strings.SplitSeq(h.Value(), ",") {
				if token = strings.TrimSpace(token); token != "" {
					out = append(out, strings.ToLower(token))
				}
			}
		}
	}
	return out
}

// refuseExtensions responds to a request whose extensions this node cannot honour, and reports whether it did (RFC 3261
// section 8.2.2.3, RFC 4028 section 9).
func refuseExtensions(req *sip.Request, tx sip.ServerTransaction) bool {
	unknown := slices.DeleteFunc(tokens(req, "Require"), func(tag string) bool { return slices.Contains(requirable, tag) })
	switch {
	case len(unknown) > 0:
		respond(req, tx, sip.StatusBadExtension, "Bad Extension", sip.NewHeader("Unsupported", siptext.Excerpt(strings.Join(unknown, ", "), siptext.MaxHeader)))
	case intervalTooSmall(req):
		respond(req, tx, statusIntervalTooSmall, "Session Interval Too Small", secondsHeader("Min-SE", minSessionInterval, ""))
	default:
		return false
	}
	return true
}
