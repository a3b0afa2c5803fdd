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
		"[{name: a, addresses: ['::ffff:192.0.2.1']}]":                       "could never take a call",
		"[{name: a, addresses: 192.0.2.1, numbers: ['sip:1@b']}]":            "could never take a call",
		"[{name: a, addresses: 192.0.2.1, numbers: ['sip:1@b', '1']}]":       "",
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

func TestRegistration(t *testing.T) {
	const account = "registrar: sip.example.org, username: '0123', password: hunter2"
	for trunks, want := range map[string]string{
		"{name: a, register: {" + account + "}}": "",
		"{name: a, addresses: 192.0.2.1, register: {" + account + ", auth_username: a@b, proxy: '[2001:db8::1]:5070', transport: TCP, expires_s: 60}}": "",

		"{name: a, register: true}":                                                      "register",
		"{name: a, register: {registrar: r, username: u}}":                               "needs register.registrar, register.username and register.password",
		"{name: a, username: u, password: hunter2, register: {" + account + "}}":         "under register",
		"{name: a, register: {registrar: 'sip:u:hunter2@r', username: u, password: p}}":  "register.registrar that is not a host",
		"{name: a, register: {registrar: r, username: u@r, password: p}}":                "put the domain in register.registrar",
		"{name: a, register: {" + account + ", proxy: 'p:0'}}":                           "register.proxy that is not a host",
		"{name: a, register: {" + account + `, auth_username: "a\nb"}}`:                  "control character",
		"{name: a, register: {" + account + ", transport: ws}}":                          "udp, tcp or tls",
		"{name: a, register: {" + account + ", transport: tls}}":                         "needs sip.tls_port",
		"{name: a, register: {" + account + ", expires_s: 5}}":                           "between 30 and 86400",
		"{name: a, register: {" + account + ", expires_s: soon}}":                        "expires_s",
		"{name: a, register: {" + account + ", pasword: hunter2}}":                       "unknown key",
		"{name: a, register: {" + account + "}}, {name: b, register: {" + account + "}}": "same line as entry 1",
	} {
		c := valid()
		got, err := Parse("x.yaml", []byte("sip: {port: 5060, trunks: ["+trunks+"]}"))
		if err == nil {
			c.SIP = got.SIP
			err = c.Validate()
		}
		if err == nil && want != "" || err != nil && (want == "" || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%s: %v, want %q", trunks, err, want)
		}
	}
}
