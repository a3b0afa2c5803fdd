package egress

import (
	"cmp"
	"regexp"
	"strings"

	"maille/proto/livekit"
)

// A recording reaches more viewers than its meeting and is kept longer, so it does not contain the numbers of phone
// participants.

// visibleDigits is the number of trailing digits that tell callers apart, as with a dispatch rule's hide_phone_number.
const visibleDigits = 4

// phoneNumber matches digits with the separators that are written between them.
var phoneNumber = regexp.MustCompile(`\+?(?:\(\d+\)|\d)(?:[-.()/\p{Zs}]*\d)*`)

// recordedName returns a participant's name as a recording shows it, or their identity if they have no name.
func recordedName(p *livekit.ParticipantInfo) string {
	return maskNumbers(p, cmp.Or(p.Name, p.Identity))
}

// maskNumbers shortens the numbers in text if p is a phone participant.
func maskNumbers(p *livekit.ParticipantInfo, text string) string {
	if p.Kind != livekit.ParticipantInfo_SIP {
		return text
	}
	return phoneNumber.ReplaceAllStringFunc(text, func(number string) string {
		digits := strings.Join(strings.FieldsFunc(number, func(r rune) bool { return r < '0' || r > '9' }), "")
		if len(digits) <= visibleDigits {
			return number
		}
		return "…" + digits[len(digits)-visibleDigits:]
	})
}

// recordedIdentity returns the key under which a recording stores a participant. A caller's identity contains their number.
func recordedIdentity(p *livekit.ParticipantInfo) string {
	if p.Kind == livekit.ParticipantInfo_SIP {
		return "sip_" + p.Sid
	}
	return p.Identity
}
