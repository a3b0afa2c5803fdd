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
