package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestPINHook(t *testing.T) {
	const url = "url: 'https://meet.example.org/join/'"
	for hook, want := range map[string]string{
		url + ", token: hunter2, pin_length: 6, trunks: [a]": "",
		url:                                     "sip.pin_hook.token",
		url + `, token: "hunter2\n"`:            "sip.pin_hook.token",
		"url: meet.example.org, token: hunter2": "sip.pin_hook.url",
		"url: 'https://u:hunter2@example.org', token: t": "without credentials",
		url + ", token: hunter2, pin_length: 33":         "the maximum is 32",
	} {
		c := valid()
		got, err := Parse("x.yaml", []byte("sip: {port: 5060, pin_hook: {"+hook+"}}"))
		if err == nil {
			c.SIP = got.SIP
			err = c.Validate()
		}
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err, c.SIP), "hunter2") {
			t.Errorf("%s: %v, want %q", hook, err, want)
		}
	}
}
