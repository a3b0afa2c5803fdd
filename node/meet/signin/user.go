package signin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"maille/node/config"
)

const (
	// nameLimit is in characters, and matches the limit for guests.
	nameLimit = 60
	// emailLimit is in bytes (RFC 5321, 4.5.3.1.3).
	emailLimit = 254
)

// User describes a user as of their sign-in.
type User struct {
	// ID is a hash of the issuer and the subject, in 22 URL-safe characters. Meetings are stored under it, so its
	// derivation must not change.
	ID   string `json:"id"`
	Name string `json:"name"`
	// Email is empty unless the provider has verified the address.
	Email     string `json:"email"`
	MayCreate bool   `json:"may_create"`
}

// claims holds the claims of an ID token or a userinfo response.
type claims map[string]any

// UnmarshalJSON keeps the digits of numbers, so that a rule can match a long identifier.
func (c *claims) UnmarshalJSON(data []byte) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	return d.Decode((*map[string]any)(c))
}

func (c claims) text(name string) string {
	s, _ := c[name].(string)
	return s
}

// has reports whether a claim is or contains a value. If no claim has that name, its dots select nested claims, as in
// Keycloak's realm_access.roles.
func (c claims) has(name, value string) bool {
	switch claim := c[name].(type) {
	case nil:
		outer, inner, _ := strings.Cut(name, ".")
		nested, ok := c[outer].(map[string]any)
		return ok && claims(nested).has(inner, value)
	case []any:
		return slices.ContainsFunc(claim, func(v any) bool { return fmt.Sprint(v) == value })
	default:
		return fmt.Sprint(claim) == value
	}
}

// merge adds the claims of a userinfo response. The verification of one address does not carry over to another.
func (c claims) merge(info claims) {
	if email := info.text("email"); email != "" && email != c.text("email") {
		delete(c, "email_verified")
	}
	maps.Copy(c, info)
}

func userOf(cfg config.OIDC, c claims) User {
	c = maps.Clone(c)
	// ProConnect has no email_verified claim. Its addresses come from the directories of the administrations.
	verified := c.has("email_verified", "true") || cfg.Profile == config.ProConnect && c["email_verified"] == nil
	if !verified || len(c.text("email")) > emailLimit {
		delete(c, "email")
	}
	u := User{ID: hash(cfg.Issuer, c.text("sub"))[:shortHashSize], Email: c.text("email")}
	fullName := c.text("given_name") + " " + cmp.Or(c.text("usual_name"), c.text("family_name"))
	for _, name := range []string{c.text("name"), fullName, c.text("preferred_username"), u.Email, c.text("sub")} {
		u.Name = cmp.Or(u.Name, displayText(name, nameLimit))
	}
	u.MayCreate = slices.ContainsFunc(cfg.CreatorDomains, func(domain string) bool { return inDomain(u.Email, domain) }) ||
		slices.ContainsFunc(cfg.CreatorClaims, func(rule string) bool {
			name, value, _ := strings.Cut(rule, "=")
			return c.has(name, value)
		})
	return u
}

// inDomain matches an address against "example.org", "*.example.org" or "*".
func inDomain(email, pattern string) bool {
	if pattern == "*" {
		return true
	}
	_, domain, _ := strings.Cut(email, "@")
	if domain == "" || strings.Contains(domain, "@") {
		return false
	}
	domain, pattern = lowerASCII(domain), lowerASCII(pattern)
	return domain == pattern || strings.HasPrefix(pattern, "*.") && strings.HasSuffix(domain, pattern[1:])
}

// lowerASCII differs from strings.ToLower, which turns some other letters into ASCII ones, such as İ into i.
func lowerASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return r
		}
		return unicode.ToLower(r)
	}, s)
}

// displayText returns one line of at most limit characters that cannot reorder the text around it.
func displayText(s string, limit int) string {
	words := strings.FieldsFunc(fmt.Sprintf("%.*s", limit, s), func(r rune) bool {
		return unicode.In(r, unicode.White_Space, unicode.Cc, unicode.Bidi_Control)
	})
	return strings.ToValidUTF8(strings.Join(words, " "), "")
}
