// Package number reads telephone numbers from SIP URIs and compares them. Trunks write the same number in many forms:
// +33199000000, 0033199000000, 0199000000, %2B33199000000 and +33199000000;npdi. Anything else, such as a user name or
// an extension, equals only itself.
package number

import (
	"net/url"
	"strings"

	"github.com/nyaruka/phonenumbers/v2"
)

const (
	// minDigits is the length of the shortest number that is converted to E.164. Shorter ones are PBX extensions,
	// although some countries have public numbers of that length.
	minDigits = 7
	// commonDigits is the number of trailing digits that all forms of a number share.
	commonDigits = 4
	// separators may appear between digits and have no meaning (RFC 3966 section 5.1.1).
	separators = "-.() "
)

// Clean returns the telephone number in the user part of a SIP URI, without escapes and parameters (RFC 3261 section
// 19.1.6). It returns user unchanged if that is not a telephone number.
func Clean(user string) string {
	n, parameters, _ := strings.Cut(user, ";")
	n, err := url.PathUnescape(n)
	if err != nil || !Is(n) {
		return user
	}
	for p := range strings.SplitSeq(strings.ToLower(parameters), ";") {
		value, ok := strings.CutPrefix(p, "phone-context=") // the prefix of a local number (RFC 3966 section 5.1.5)
		prefix, _ := url.PathUnescape(value)
		if ok && strings.HasPrefix(prefix, "+") && Is(prefix) && !strings.HasPrefix(n, "+") {
			if global := parse(Compact(prefix+n), ""); global != nil {
				return phonenumbers.Format(global, phonenumbers.E164)
			}
		}
	}
	return n
}

// Is reports whether s is a telephone number or an extension: digits and separators, with an optional leading +.
func Is(s string) bool {
	digits := strings.TrimPrefix(Compact(s), "+")
	return digits != "" && !strings.ContainsFunc(digits, func(r rune) bool { return r < '0' || r > '9' })
}

// Compact removes the visual separators from a number.
func Compact(n string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(separators, r) {
			return -1
		}
		return r
	}, n)
}

// Region returns the country of the first international number, as an ISO 3166 code, or "". Numbers that start with +
// or 00 are preferred, because a national number can look like an international one without its +.
func Region(numbers ...string) string {
	for _, n := range numbers {
		if p := parse(Compact(n), ""); p != nil {
			return phonenumbers.GetRegionCodeForCountryCode(int(p.GetCountryCode()))
		}
	}
	for _, n := range numbers {
		if p := parse("+"+Compact(n), ""); p != nil && phonenumbers.IsValidNumber(p) {
			return phonenumbers.GetRegionCodeForCountryCode(int(p.GetCountryCode()))
		}
	}
	return ""
}

// Identical reports whether a and b are the same text, ignoring a leading +.
func Identical(a, b string) bool { return strings.TrimPrefix(a, "+") == strings.TrimPrefix(b, "+") }

// Equivalent reports whether a and b are forms of one telephone number. National forms are read as numbers of region,
// which may be empty.
func Equivalent(a, b, region string) bool {
	if !Similar(a, b) {
		return false
	}
	a, b = Compact(a), Compact(b)
	return Identical(a, b) || Identical(toE164(a, region), toE164(b, region))
}

// Similar reports whether a and b can be Equivalent in some region. It is much cheaper than Region and Equivalent.
func Similar(a, b string) bool {
	tail := func(n string) string {
		n = strings.TrimPrefix(Compact(n), "+")
		return n[max(0, len(n)-commonDigits):]
	}
	return tail(a) == tail(b) && Is(a) && Is(b)
}

// toE164 returns a compact number in international form, or unchanged if it has none.
func toE164(n, region string) string {
	if p := parse(n, region); p != nil {
		return phonenumbers.Format(p, phonenumbers.E164)
	}
	return n
}

// parse returns nil unless the compact number n has the length of a complete number in its country. It does not require
// an assigned range, because those change more often than nodes are upgraded.
func parse(n, region string) *phonenumbers.PhoneNumber {
	if len(n) < minDigits || !Is(n) {
		return nil
	}
	p, err := phonenumbers.Parse(n, region)
	if err == nil && phonenumbers.IsPossibleNumberWithReason(p) == phonenumbers.IS_POSSIBLE {
		return p
	}
	if rest, ok := strings.CutPrefix(n, "00"); ok { // gateways also use this prefix in countries that dial another
		return parse("+"+rest, "")
	}
	return nil
}
