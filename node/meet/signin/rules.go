package signin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"maille/node/config"
	"maille/node/meet/names"
)

const (
	// A cookie holds up to matchLimit hashes of matchSize characters.
	matchLimit = 32
	matchSize  = 12
)

// facts is what a session keeps of the claims, so that the rules of a reloaded configuration can be applied to it.
type facts struct {
	Address  string   `json:"address,omitempty"`
	Verified bool     `json:"verified,omitempty"`
	Level    string   `json:"level,omitempty"`
	Matches  []string `json:"matches,omitempty"` // hashes of the claim rules that held at sign-in
}

func factsOf(cfg config.OIDC, c claims) facts {
	// ProConnect has no email_verified claim. Its addresses come from the directories of the administrations.
	verified := c.has("email_verified", "true") || cfg.Profile == config.ProConnect && c["email_verified"] == nil
	f := facts{Verified: verified && c.text("email") != "", Level: displayText(c.text("acr"), emailLimit)}
	if address := cmp.Or(c.text("email"), c.text("upn")); len(address) <= emailLimit {
		f.Address = address
	}
	for _, rule := range slices.Concat(cfg.AllowedClaims, cfg.CreatorClaims, cfg.MemberClaims) {
		if name, value, _ := strings.Cut(rule, "="); c.has(name, value) && len(f.Matches) < matchLimit {
			f.Matches = append(f.Matches, hash(rule)[:matchSize])
		}
	}
	return f
}

// email returns the address if the rules may rely on it.
func (f facts) email(cfg config.OIDC) string {
	if f.Verified || cfg.TrustEmail {
		return f.Address
	}
	return ""
}

// ruling says whether a user has a right. Its reason names settings and domains, but never the user.
type ruling struct {
	ok  bool
	why string
}

func (r ruling) String() string {
	if r.ok {
		return "yes: " + r.why
	}
	return "no: " + r.why
}

type rights struct{ signIn, create, colleague ruling }

func (f facts) rights(cfg config.OIDC) (r rights) {
	switch {
	case len(cfg.ACR) > 0 && !slices.Contains(cfg.ACR, f.Level):
		r.signIn.why = fmt.Sprintf("the level %q is not in acr", f.Level)
	case !f.hasLevel(cfg):
		r.signIn.why = fmt.Sprintf("the level %q is a self-declared identity; to allow it, list it in acr with the other levels", f.Level)
	case len(cfg.AllowedDomains)+len(cfg.AllowedClaims) == 0:
		r.signIn = ruling{true, "allowed_domains and allowed_claims are empty, which allows every user of the provider"}
	default:
		r.signIn = f.match(cfg, "allowed", cfg.AllowedDomains, cfg.AllowedClaims)
	}
	r.create = f.match(cfg, "creator", cfg.CreatorDomains, cfg.CreatorClaims)
	if r.colleague = r.create; len(cfg.MemberDomains)+len(cfg.MemberClaims) > 0 {
		r.colleague = f.match(cfg, "member", cfg.MemberDomains, cfg.MemberClaims)
	}
	return r
}

func (f facts) hasLevel(cfg config.OIDC) bool {
	if len(cfg.ACR) > 0 {
		return slices.Contains(cfg.ACR, f.Level)
	}
	return cfg.Profile != config.ProConnect || !strings.HasPrefix(f.Level, "eidas0")
}

// match applies the settings KIND_domains and KIND_claims.
func (f facts) match(cfg config.OIDC, kind string, domains, rules []string) ruling {
	email := f.email(cfg)
	if i := slices.IndexFunc(domains, func(d string) bool { return InDomain(email, d) }); i >= 0 {
		return ruling{true, fmt.Sprintf("%s_domains has %s", kind, domains[i])}
	}
	for _, rule := range rules {
		if slices.Contains(f.Matches, hash(rule)[:matchSize]) && (email != "" || !strings.HasPrefix(rule, "email=")) {
			name, _, _ := strings.Cut(rule, "=")
			return ruling{true, fmt.Sprintf("the claim %s matches %s_claims", name, kind)}
		}
	}
	var reasons []string
	switch _, domain, _ := strings.Cut(email, "@"); {
	case len(domains) == 0:
	case f.Address == "":
		reasons = append(reasons, kind+"_domains needs an address, and the provider sends no email claim")
	case email == "":
		reasons = append(reasons, kind+"_domains needs a verified address, and email_verified is not true; if users cannot change their address at the provider, set trust_email: true")
	default:
		reasons = append(reasons, fmt.Sprintf("the domain %q is not in %s_domains", domain, kind))
	}
	if len(rules) > 0 {
		reasons = append(reasons, "no claim matches "+kind+"_claims")
	}
	return ruling{why: strings.Join(reasons, "; ")}
}

// InDomain matches an address against "example.org", "@example.org", "*.example.org" or "*".
func InDomain(email, pattern string) bool {
	if pattern == "*" {
		return true
	}
	_, domain, _ := strings.Cut(email, "@")
	if domain == "" || strings.Contains(domain, "@") {
		return false
	}
	domain, pattern = names.LowerASCII(domain), bareDomain(pattern)
	return domain == pattern || strings.HasPrefix(pattern, "*.") && strings.HasSuffix(domain, pattern[1:])
}

func bareDomain(pattern string) string {
	return names.LowerASCII(strings.TrimPrefix(strings.TrimPrefix(pattern, "*@"), "@"))
}
