package config

import (
	"strings"
	"testing"
)

func TestMeetingsValidation(t *testing.T) {
	const client = "client_id: a, client_secret: b, "
	for text, wrong := range map[string]string{
		`enabled: true, url: "https://meet.example.org/", dial_in_number: "+33 1 99 00 12 34"`: "",
		`enabled: true, url: "https://example.org/meet"`:                                       "url",
		`enabled: true, dial_in_number: "0199001234"`:                                          "dial_in_number",
		`enabled: true, chat_file_mb: 100, brand: {backgrounds: [a.JPG, b.webp]}`:              "",
		`enabled: true, chat_file_mb: 101`:                                                     "chat_file_mb",
		`enabled: true, brand: {backgrounds: [a.svg]}`:                                         "brand.backgrounds",
		`enabled: true, brand: {backgrounds: [` + strings.Repeat("a.png, ", 13) + `]}`:         "brand.backgrounds",
		`enabled: true, expiry_days: 0`:                                                        "expiry_days",
		`oidc: {` + client + `issuer: "http://127.0.0.1:9000", creator_claims: [a=b]}`:         "",
		`oidc: {` + client + `issuer: "http://id.example.org", creator_claims: [a=b]}`:         "oidc.issuer",
		`oidc: {` + client + `issuer: "https://id.example.org"}`:                               "oidc.creator_domains",
		`oidc: {` + client + `issuer: "https://id.example.org", creator_claims: [a]}`:          "oidc.creator_claims",
	} {
		c, err := Parse("node.yaml", []byte("meetings: {"+text+"}"))
		if err != nil {
			t.Fatal(err)
		}
		v := &validation{c: c}
		if v.meetings(); len(v.errs) != min(1, len(wrong)) || wrong != "" && !strings.Contains(v.errs[0].Error(), "meetings."+wrong) {
			t.Errorf("%s: %v", text, v.errs)
		}
	}
}

func TestStatementAndSecurityContactValidation(t *testing.T) {
	const valid = `contacts: ["mailto:a@example.org"], expires: 2028-01-01`
	for _, tt := range [][2]string{
		{`accessibility: {status: partial, audit: "82%", date: 2027-03-01, contact_url: "tel:+33199001234"}`, ""},
		{`accessibility: {status: full}, brand: {accessibility_url: "https://example.org"}`, ""},
		{`accessibility: {status: full}`, "accessibility.status"},
		{`accessibility: {status: conforme}`, "accessibility.status"},
		{`accessibility: {date: 01/03/2027}`, "accessibility.date"},
		{`accessibility: {contact_url: "javascript:alert(1)"}`, "accessibility.contact_url"},
		{`accessibility: {plan_url: example.org}`, "accessibility.plan_url"},
		{`security_txt: {` + valid + `, languages: [fr, nl-BE], policy_url: "https://example.org"}`, ""},
		{`security_txt: {contacts: ["mailto:a@example.org"]}`, "security_txt.expires"},
		{`security_txt: {expires: 2028-01-01}`, "security_txt.contacts"},
		{`security_txt: {contacts: [a@example.org], expires: 2028-01-01}`, "security_txt.contacts"},
		{`security_txt: {contacts: ["mailto:a@example.org\nPolicy: x"], expires: 2028-01-01}`, "security_txt.contacts"},
		{`security_txt: {` + valid + `, languages: ["fr, en"]}`, "security_txt.languages"},
		{`security_txt: {` + valid + `, encryption_url: "http://example.org"}`, "security_txt.encryption_url"},
	} {
		text, wrong := tt[0], tt[1]
		c, err := Parse("node.yaml", []byte("meetings: {enabled: true, "+text+"}"))
		if err != nil {
			t.Fatal(err)
		}
		v := &validation{c: c}
		v.meetings()
		if len(v.errs) != min(1, len(wrong)) || wrong != "" && !strings.Contains(v.errs[0].Error(), "meetings."+wrong) {
			t.Errorf("%s: %v", text, v.errs)
		}
	}
}

func TestDevAllowsChatFilesUnlessTheyAreTurnedOff(t *testing.T) {
	for text, want := range map[string]int64{"": 25_000_000, "chat_file_mb: 0": 0, "chat_file_mb: 3": 3_000_000} {
		c, err := Parse("node.yaml", []byte("meetings: {"+text+"}"))
		c.Dev = true
		if err != nil || c.ChatFileBytes() != want {
			t.Errorf("%q: %d bytes, %v; want %d", text, c.ChatFileBytes(), err, want)
		}
	}
}
