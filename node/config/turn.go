package config

import (
	"net"
	"strconv"
)

// TURN configures the node's built-in TURN server. A port of 0 disables that listener.
type TURN struct {
	UDP    int    `yaml:"udp_port"`
	TCP    int    `yaml:"tcp_port"`
	TLS    int    `yaml:"tls_port"`
	Domain string `yaml:"domain"`
	Cert   string `yaml:"cert"`
	Key    string `yaml:"key"`
}

// TURNURLs returns the URLs of the node's TURN server (RFC 7065), or nil if it is disabled.
func (c Config) TURNURLs() (urls []string) {
	host := c.TURN.Domain
	if host == "" {
		host = c.Advertise
	}
	for _, u := range []struct {
		scheme, transport string
		port              int
	}{{"turn", "udp", c.TURN.UDP}, {"turn", "tcp", c.TURN.TCP}, {"turns", "tcp", c.TURN.TLS}} {
		if u.port != 0 {
			urls = append(urls, u.scheme+":"+net.JoinHostPort(host, strconv.Itoa(u.port))+"?transport="+u.transport)
		}
	}
	return urls
}

// turn validates the settings that TURN over TLS requires. Browsers reject a certificate that does not match the host
// name.
func (v *validation) turn() {
	t := v.c.TURN
	if t.Domain != "" {
		if err := checkICEURL("turn:" + t.Domain + ":443"); err != nil || isIP(t.Domain) {
			v.invalid("turn.domain", "%q is not a host name", t.Domain)
		}
	}
	for _, s := range []struct{ key, value string }{{"turn.domain", t.Domain}, {"turn.cert", t.Cert}, {"turn.key", t.Key}} {
		if t.TLS != 0 && s.value == "" {
			v.invalid(s.key, "is not set, but turn.tls_port requires it")
		}
	}
}
