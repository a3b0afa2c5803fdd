package sip

import (
	"bytes"
	"io"
	"mime/multipart"
	"strings"

	"github.com/emiago/sipgo/sip"
)

// maxMultipartDepth limits the nesting of multipart bodies. RFC 5621 nests them two deep: multipart/alternative in
// multipart/mixed.
const maxMultipartDepth = 3

// sdpOf returns the SDP offer or answer in a request or response, or nil if it has none.
func sdpOf(m interface {
	ContentType() *sip.ContentTypeHeader
	Body() []byte
},
) []byte {
	contentType := ""
	if h := m.ContentType(); h != nil {
		contentType = h.Value()
	}
	return findSDP(contentType, m.Body(), maxMultipartDepth)
}

// findSDP returns the first session description in a body. Trunks that interwork with the telephone network send it in a
// multipart body, next to an ISUP message (RFC 3204) or a location (RFC 6442). A malformed multipart body is returned
// whole, so that it is refused as invalid SDP instead of being mistaken for a request without an offer.
func findSDP(contentType string, body []byte, depth int) []byte {
	kind, parameters := splitHeaderValue(contentType)
	switch {
	case len(bytes.TrimSpace(body)) == 0:
		return nil
	case kind == "application/sdp" || bytes.HasPrefix(body, []byte("v=0")):
		return body
	case !strings.HasPrefix(kind, "multipart/"):
		return nil
	case depth == 0:
		return body
	}
	parts := multipart.NewReader(bytes.NewReader(body), parameter(parameters, "boundary"))
	for {
		part, err := parts.NextPart()
		if err == io.EOF { // a truncated body wraps io.EOF
			return nil
		}
		if err != nil {
			return body
		}
		if disposition, _ := splitHeaderValue(part.Header.Get("Content-Disposition")); disposition == "early-session" { // RFC 3959
			continue
		}
		content, _ := io.ReadAll(part) // a part is usable without the closing boundary
		if sdp := findSDP(part.Header.Get("Content-Type"), content, depth-1); sdp != nil {
			return sdp
		}
	}
}

// splitHeaderValue splits a Content-Type or Content-Disposition into its lower-case type and its parameters.
func splitHeaderValue(value string) (kind, parameters string) {
	kind, parameters, _ = strings.Cut(value, ";")
	return strings.ToLower(strings.TrimSpace(kind)), parameters
}

// parameter returns the value of a header parameter. Unlike mime.ParseMediaType, it accepts special characters without quotes.
func parameter(parameters, want string) string {
	for p := range strings.SplitSeq(parameters, ";") {
		if name, value, _ := strings.Cut(p, "="); strings.EqualFold(strings.TrimSpace(name), want) {
			return strings.Trim(value, "\" \t")
		}
	}
	return ""
}
