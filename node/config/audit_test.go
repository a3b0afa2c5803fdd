package config

import (
	"strings"
	"testing"
)

func TestAuditCollector(t *testing.T) {
	for forward, want := range map[string]string{
		"journal":              "journal /run/systemd/journal/socket",
		"syslog":               "unix /dev/log",
		"unix:///run/log.sock": "unix /run/log.sock",
		"udp://logs":           "udp logs:514",
		"tcp://192.0.2.1:601":  "tcp 192.0.2.1:601",
		"tls://[2001:db8::1]":  "tls [2001:db8::1]:6514",

		"logs:514": "", "http://logs:80": "", "tcp://": "", "tcp://logs:0": "", "tcp://logs:65536": "",
		"tcp://logs/a": "", "tls://a:b@logs": "", "tls://logs?a": "", "unix://log.sock": "", "unix:log.sock": "",
	} {
		transport, address, err := Audit{Forward: forward}.Collector()
		if got := strings.TrimSpace(transport + " " + address); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q and %v, want %q", forward, got, err, want)
		}
	}
}

func TestAuditValidation(t *testing.T) {
	for text, want := range map[string]string{
		"forward: journal, facility: local7":                        "",
		"forward: 'tls://logs', tls_ca: a, tls_cert: b, tls_key: c": "",
		"forward: 'tls://a:hunter2@logs'":                           "audit.forward must be journal",
		"forward: journal, facility: kern":                          "audit.facility",
		"forward: 'tcp://logs', tls_ca: a":                          "must start with tls://",
		"forward: 'tls://logs', tls_cert: b":                        "audit.tls_key is not set",
		"forward: 'tls://logs', tls_key: c":                         "audit.tls_cert is not set",
	} {
		c, err := Parse("maille.yaml", []byte(full+"audit: {"+text+"}"))
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := c.Validate(); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
