package config

import (
	"slices"
	"strings"
	"testing"
)

func TestMisreadSettingsNameTheirCorrection(t *testing.T) {
	const (
		oidc    = "meetings:\n  oidc:\n    "
		domains = `allowed_domains: ["a.fr", "*.b.fr"]`
		color   = "meetings:\n  brand:\n    color: "
	)
	for text, want := range map[string]string{
		oidc + "allowed_domains: a.fr; *.b.fr":                   domains,
		oidc + "allowed_domains: [a.fr;*.b.fr;]":                 domains,
		oidc + "allowed_domains:\n      a.fr\n      *.b.fr":      domains,
		oidc + "allowed_domains: |\n      a.fr\n      *.b.fr\n":  domains,
		oidc + "allowed_domains:\r\n      - a.fr, *.b.fr\r\n":    domains,
		oidc + "member_domains: [ann@a.fr]":                      "email=ADDRESS",
		oidc + "creator_claims: role=a; role=b":                  `creator_claims: ["role=a", "role=b"]`,
		"scopes:\n  - name: a\n    meetings_for: a.fr; b.fr":     `meetings_for: ["a.fr", "b.fr"]`,
		"webhook:\n  urls: https://u:hunter2@a.fr; https://b.fr": "with commas",
		color + `"#006a4e"`:                                      "",
		color + "# none yet":                                     "",
		color + "#not chosen yet":                                "",
		oidc + "allowed_domains: a.fr,@b.fr":                     "",
		oidc + "allowed_claims: [team=A B]":                      "",
	} {
		c, err := Parse("maille.yaml", []byte(text))
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		located := slices.DeleteFunc(c.Warnings(), func(w string) bool {
			return !strings.HasPrefix(w, "maille.yaml:") && !strings.Contains(w, "meetings_for")
		})
		got := strings.Join(located, "\n")
		if !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "hunter2") {
			t.Errorf("%q: the warnings are %q, want %q", text, got, want)
		}
	}
}
