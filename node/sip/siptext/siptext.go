// Package siptext converts text between SIP messages and the rest of the node. sipgo neither escapes what it writes nor
// validates what it reads, so text from the server API could add headers to a message, and bytes from a trunk could
// make a protobuf message impossible to marshal.
package siptext

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

const (
	// MaxHeaders limits how many headers are mapped to or from attributes. MaxHeader limits the size of each header, in
	// bytes.
	MaxHeaders = 64
	MaxHeader  = 1 << 10
)

// Decode converts bytes from a SIP message to valid UTF-8 without control characters. RFC 3261 requires UTF-8, but many
// phone systems send Latin-1, so any other byte is read as Windows-1252, which is a superset of it.
func Decode(s string) string {
	var out strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if r == utf8.RuneError && size == 1 {
			r = charmap.Windows1252.DecodeByte(s[0])
		}
		switch s = s[size:]; {
		case r == '\t':
			out.WriteByte(' ')
		case !unicode.IsControl(r):
			out.WriteRune(r)
		}
	}
	return out.String()
}

// Excerpt is like Decode, but returns at most limit bytes.
func Excerpt(s string, limit int) string {
	s = Decode(s)
	return strings.ToValidUTF8(s[:min(len(s), limit)], "")
}

// HasControl reports whether s contains a control character, such as CR, LF or NUL.
func HasControl(s string) bool { return strings.ContainsFunc(s, unicode.IsControl) }

// EscapeUser percent-encodes the bytes that could end the user part of a SIP URI (RFC 3261 section 25.1). It keeps #,
// which phone systems expect unescaped in feature codes, ; and =, which introduce parameters of a telephone number
// (section 19.1.6), and %, because s may already be escaped.
func EscapeUser(s string) string {
	var out strings.Builder
	for _, b := range []byte(s) {
		if isAlphanumeric(rune(b)) || strings.IndexByte("-_.!~*'()&=+$,;#%", b) >= 0 {
			out.WriteByte(b)
		} else {
			fmt.Fprintf(&out, "%%%02X", b)
		}
	}
	return out.String()
}

var quotedPairs = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// EscapeQuoted returns s in the form that it must have between double quotes, as in a display name.
func EscapeQuoted(s string) string { return quotedPairs.Replace(Decode(s)) }

// maxHost is the length of the longest DNS name (253 bytes) with a port.
const maxHost = 259

// IsHost reports whether s contains only characters that can appear in a host or host:port.
func IsHost(s string) bool { return len(s) <= maxHost && consistsOf(s, "-._:[]%") }

// reservedHeaders are managed by the SIP stack and cannot be set by users.
var reservedHeaders = []string{
	"from", "f", "to", "t", "via", "v", "call-id", "i", "cseq", "contact", "m", "max-forwards", "route", "record-route", "content-type", "c",
	"content-length", "l", "content-encoding", "e", "authorization", "proxy-authorization", "require", "proxy-require", "supported", "k",
	"refer-to", "r",
}

// CheckHeader validates a custom header.
func CheckHeader(name, value string) error {
	switch {
	case !consistsOf(name, "-.!%*_+`'~"): // RFC 3261 section 25.1, token
		return fmt.Errorf("the header name %.64q is invalid: use letters, digits and hyphens", name)
	case slices.Contains(reservedHeaders, strings.ToLower(name)):
		return fmt.Errorf("the header %q is set by the server: use a name that starts with X-", name)
	case len(name)+len(value) > MaxHeader || HasControl(value):
		return fmt.Errorf("the header %.64q contains control characters or is longer than %d bytes", name, MaxHeader)
	}
	return nil
}

// CheckHeaders validates a set of custom headers, by name.
func CheckHeaders(all map[string]string) error {
	if len(all) > MaxHeaders {
		return fmt.Errorf("there are more than %d headers", MaxHeaders)
	}
	for name, value := range all {
		if err := CheckHeader(name, value); err != nil {
			return err
		}
	}
	return nil
}

// consistsOf reports whether s is not empty, and has only ASCII letters, digits and the given punctuation.
func consistsOf(s, punctuation string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return !isAlphanumeric(r) && !strings.ContainsRune(punctuation, r) })
}

func isAlphanumeric(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
}
