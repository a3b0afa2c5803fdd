package config

import (
	"cmp"
	"net"
	"slices"
	"strconv"
)

// TURN configures the node's built-in TURN server. A port of 0 disables that listener. The server also accepts clients
// on the HTTPS port.
type TURN struct {
	UDP         int    `yaml:"udp_port"`
	TCP         int    `yaml:"tcp_port"`
	TLS         int    `yaml:"tls_port"`
	Domain      string `yaml:"domain"`
	Cert        string `yaml:"cert"`
	Key         string `yaml:"key"`
	ExternalTLS bool   `yaml:"external_tls"`
}

// TURNURLs returns the URLs of the node's TURN server (RFC 7065), or nil if it is disabled.
func (c Config) TURNURLs() (urls []string) {
	add := func(scheme, host string, port int, transport string) {
		url := scheme + ":" + net.JoinHostPort(host, strconv.Itoa(port)) + "?transport=" + transport
		if port != 0 && !slices.Contains(urls, url) {
			urls = append(urls, url)
		}
	}
	t := c.TURN
	add("turn", cmp.Or(t.Domain, c.Advertise), t.UDP, "udp")
	add("turn", cmp.Or(t.Domain, c.Advertise), t.TCP, "tcp")
	if t.TLS != 0 && t.ExternalTLS {
		t.TLS = DefaultHTTPSPort // the load balancer's port
	}
	add("turns", cmp.Or(t.Domain, c.HTTPS.Domain, c.Advertise), t.TLS, "tcp")
	if c.HTTPS.Domain != "" && !c.TURNSharesHTTPSPort() {
		add("turns", c.HTTPS.Domain, c.HTTPS.Port, "tcp")
	}
	return urls
}

// TURNSharesHTTPSPort reports whether turn.tls_port names the HTTPS port, and therefore has no listener of its own.
func (c Config) TURNSharesHTTPSPort() bool {
	return c.HTTPS.Domain != "" && c.TURN.TLS == c.HTTPS.Port && !c.TURN.ExternalTLS
}

// TURNTerminatesTLS reports whether the node needs a certificate for turn.tls_port.
func (c Config) TURNTerminatesTLS() bool { return c.TURN.TLS != 0 && !c.TURN.ExternalTLS }

// turn validates the settings that TURN over TLS requires. Browsers reject a certificate that does not match the host
// name.
func (v *validation) turn() {
	t := v.c.TURN
	v.hostName("turn.domain", t.Domain)
	required := func(key, value string) {
		if value == "" {
			v.invalid(key, "is not set, but turn.tls_port requires it")
		}
	}
	switch {
	case t.ExternalTLS && t.TLS == 0:
		v.invalid("turn.tls_port", "is not set, but turn.external_tls requires it")
	case t.ExternalTLS:
		required("turn.domain", t.Domain)
	case t.TLS == 0:
	case v.c.HTTPS.Domain != "":
		v.keyPair("turn", t.Cert, t.Key)
	default:
		required("turn.domain", t.Domain)
		required("turn.cert", t.Cert)
		required("turn.key", t.Key)
	}
}
