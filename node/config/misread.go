package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// This file warns of settings that are valid YAML, but do not mean what their author intended. They are neither refused
// nor repaired: nodes have started with them, and a repair could let more users sign in.

var domainPattern = regexp.MustCompile(`^(\*?@)?(\*|[\pL\pN_-]+)(\.[\pL\pN_-]+)*$`)

// DeadRule is an entry of a list of email domains that can match nobody.
type DeadRule struct{ Key, Problem, Correction string }

// DeadRules checks the sign-in rules.
func (o OIDC) DeadRules() []DeadRule {
	return slices.Concat(
		deadRules("meetings.oidc.allowed_domains", o.AllowedDomains),
		deadRules("meetings.oidc.creator_domains", o.CreatorDomains),
		deadRules("meetings.oidc.member_domains", o.MemberDomains),
	)
}

func deadRules(key string, domains []string) (out []DeadRule) {
	isSeparator := func(r rune) bool { return r == ';' || r == ',' || unicode.IsSpace(r) }
	for _, domain := range domains {
		if domainPattern.MatchString(domain) {
			continue
		}
		correction := "write example.org or *.example.org; for one user, use the claim rule email=ADDRESS"
		if strings.ContainsFunc(domain, isSeparator) {
			correction = "write " + separated(key, domains, isSeparator)
		}
		problem := fmt.Sprintf("%q in %s is not a domain, and matches nobody", domain, key)
		out = append(out, DeadRule{key, problem, correction})
	}
	return out
}

// separated returns a setting as YAML, with its entries split at the separators.
func separated(key string, entries []string, isSeparator func(rune) bool) string {
	var quoted []string
	for _, entry := range entries {
		for part := range strings.FieldsFuncSeq(entry, isSeparator) {
			quoted = append(quoted, fmt.Sprintf("%q", strings.TrimSpace(part)))
		}
	}
	return fmt.Sprintf("%s: [%s]", key[strings.LastIndex(key, ".")+1:], strings.Join(quoted, ", "))
}

// listWarnings finds several values that were read as one entry of a list.
func (c Config) listWarnings() (out []string) {
	warn := func(key, text string) {
		if origin := c.origin[key]; origin != "" {
			text = origin + ": " + text
		}
		out = append(out, text)
	}
	dead := c.Meetings.OIDC.DeadRules()
	for _, scope := range c.Scopes {
		dead = append(dead, deadRules("scopes.meetings_for", scope.MeetingsFor)...)
	}
	for _, rule := range dead {
		warn(rule.Key, rule.Problem+"; "+rule.Correction)
	}
	isSeparator := func(r rune) bool { return r == ';' || r == '\n' }
	joined := func(entry string) bool { return strings.ContainsFunc(entry, isSeparator) }
	for _, f := range fields {
		list, ok := f.ptr(&c).(*[]string)
		if !ok || strings.HasSuffix(f.Key, "_domains") || !slices.ContainsFunc(*list, joined) {
			continue
		}
		correction := "separate them with commas"
		if !f.Secret && !strings.HasSuffix(f.Key, "urls") { // a URL can contain a password
			correction = "write " + separated(f.Key, *list, isSeparator)
		}
		warn(f.Key, "an entry of "+f.Key+" has a semicolon or a line break; if it is several values, "+correction)
	}
	return out
}
