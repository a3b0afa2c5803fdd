package config

import (
	"slices"
	"strings"
)

// proxyProtocolKeys lists the port settings that proxy_protocol may name.
var proxyProtocolKeys = []string{"ports.signal", "https.port", "turn.tcp_port", "turn.tls_port", "ingress.rtmp_port"}

// ProxyProtocolPorts returns the TCP ports on which trusted proxies must send a PROXY protocol header.
func (c Config) ProxyProtocolPorts() (ports []int) {
	for _, l := range c.Listeners() {
		if slices.Contains(c.ProxyProtocol, l.Key) {
			ports = append(ports, l.Port)
		}
	}
	return ports
}

func (v *validation) proxyProtocol() {
	for _, key := range v.c.ProxyProtocol {
		switch {
		case !slices.Contains(proxyProtocolKeys, key):
			v.invalid("proxy_protocol", "%q is not one of %s", key, strings.Join(proxyProtocolKeys, ", "))
		case key == "turn.tls_port" && v.c.TURNSharesHTTPSPort():
			v.invalid("proxy_protocol", "lists turn.tls_port, which is the HTTPS port; list https.port instead")
		}
	}
	if len(v.c.ProxyProtocol) > 0 && len(v.c.TrustedProxies) == 0 {
		v.invalid("trusted_proxies", "is not set, but proxy_protocol requires it")
	}
}
