package brand

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"maille/node/config"
	adminpb "maille/proto/admin"
)

const (
	// SecurityTxtPath is fixed by RFC 9116, section 3.
	SecurityTxtPath = "/.well-known/security.txt"
	// expiryWarningPeriod leaves time to confirm the contacts.
	expiryWarningPeriod = 30 * 24 * time.Hour
)

// expiryOf takes a validated configuration that has a contact.
func expiryOf(s config.SecurityTxt) time.Time {
	expiry, _ := time.Parse(time.DateOnly, s.Expires)
	return expiry
}

// serveSecurityTxt also serves a stale file, whose readers can see its date.
func serveSecurityTxt(w http.ResponseWriter, r *http.Request, s config.SecurityTxt) {
	if len(s.Contacts) == 0 {
		http.NotFound(w, r)
		return
	}
	var text strings.Builder
	field := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&text, "%s: %s\n", name, value)
		}
	}
	for _, contact := range s.Contacts {
		field("Contact", contact)
	}
	field("Expires", expiryOf(s).Format(time.RFC3339))
	field("Encryption", s.EncryptionURL)
	field("Policy", s.PolicyURL)
	field("Preferred-Languages", strings.Join(s.Languages, ", "))
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-cache")
	_, _ = io.WriteString(w, text.String()) // fails only if the client has gone
}

func securityTxtProblems(node string, s config.SecurityTxt, now time.Time) []*adminpb.Problem {
	if len(s.Contacts) == 0 || expiryOf(s).Sub(now) > expiryWarningPeriod {
		return nil
	}
	return []*adminpb.Problem{{
		Node: node, Text: "security.txt is stale from " + s.Expires,
		Next: "check its contacts, raise meetings.security_txt.expires, and run maille node reload",
	}}
}
