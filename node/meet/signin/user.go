package signin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"maille/node/config"
	"maille/node/meet/names"
)

const (
	// nameLimit is in characters, and matches the limit for guests.
	nameLimit = 60
	// emailLimit is in bytes (RFC 5321, 4.5.3.1.3).
	emailLimit = 254
)

// User describes a signed-in user. Its JSON form is part of the session cookie.
type User struct {
	// ID is a hash of the issuer and the subject, in 22 URL-safe characters. Meetings are stored under it, so its
	// derivation must not change.
	ID   string `json:"id"`
	Name string `json:"name"`
	// Email is empty unless the provider has verified the address, or is trusted.
	Email     string `json:"email"`
	MayCreate bool   `json:"may_create"`

	Address   string    `json:"-"` // like Email, but may be unverified
	Colleague bool      `json:"-"`
	Session   string    `json:"-"` // see Service.Ended
	SignedIn  time.Time `json:"-"`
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
	delete(info, "acr") // only the ID token describes this authentication
	maps.Copy(c, info)
}

func userID(issuer, subject string) string { return hash(issuer, subject)[:shortHashSize] }

// userOf applies the rules as they are at sign-in.
func userOf(cfg config.OIDC, c claims) User {
	u := User{ID: userID(cfg.Issuer, c.text("sub"))}
	u.apply(cfg, factsOf(cfg, c))
	u.Name = nameOf(c, u.Email)
	return u
}

// nameOf returns the name that other participants see, including guests. It is never an address, although providers put
// one in any of these claims.
func nameOf(c claims, email string) string {
	fullName := c.text("given_name") + " " + cmp.Or(c.text("usual_name"), c.text("family_name"))
	var guess string
	for _, claim := range []string{c.text("name"), fullName, c.text("preferred_username"), email, c.text("upn"), c.text("unique_name")} {
		claim = displayText(claim, nameLimit+emailLimit)
		if claim != "" && !names.HasAddress(claim) {
			return displayText(claim, nameLimit)
		}
		guess = cmp.Or(guess, claim)
	}
	return displayText(names.WithoutAddress(cmp.Or(guess, c.text("sub"))), nameLimit)
}

// apply sets the fields that depend on the rules, and reports whether the user may be signed in.
func (u *User) apply(cfg config.OIDC, f facts) bool {
	r := f.rights(cfg)
	u.Email, u.Address, u.MayCreate, u.Colleague = f.email(cfg), f.Address, r.create.ok, r.colleague.ok
	return r.signIn.ok
}

// displayText returns one line of at most limit characters that cannot reorder the text around it.
func displayText(s string, limit int) string {
	words := strings.FieldsFunc(fmt.Sprintf("%.*s", limit, s), func(r rune) bool {
		return unicode.In(r, unicode.White_Space, unicode.Cc, unicode.Bidi_Control)
	})
	return strings.ToValidUTF8(strings.Join(words, " "), "")
}
