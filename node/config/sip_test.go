package config

import (
	"strings"
	"testing"
)

func TestTrunks(t *testing.T) {
	for trunks, want := range map[string]string{
		"[{name: a, addresses: [192.0.2.1, '2001:db8::/32']}]":               "",
		"[{name: a, username: u, password: p}]":                              "",
		"[{name: a}]":                                                        "anyone could call",
		"[{name: a, numbers: ['+331']}]":                                     "anyone could call",
		"[{name: a, username: u}]":                                           "both a username and a password",
		"[{addresses: [192.0.2.1]}]":                                         "unique name",
		"[{name: a, addresses: 192.0.2.1}, {name: a, addresses: 192.0.2.2}]": "unique name",
		"[{name: a, addresses: [sip.example.org]}]":                          "not an IP address or CIDR prefix",
		"[{name: a, adress: 192.0.2.1}]":                                     "unknown key",
		"{name: a}":                                                          "must be a list of trunks",
	} {
		c := valid()
		got, err := Parse("x.yaml", []byte("sip: {port: 5060, trunks: "+trunks+"}"))
		if err == nil {
			c.SIP = got.SIP
			err = c.Validate()
		}
		if err == nil && want != "" || err != nil && (want == "" || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", trunks, err, want)
		}
	}
}
