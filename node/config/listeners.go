package config

import (
	"fmt"
	"strings"
)

// Listener is a port that a node opens to other machines.
type Listener struct {
	Key     string // the setting
	Network string // tcp or udp
	Port    int
	// ForNodes is true if only other nodes connect to the port.
	ForNodes bool
}

// Listeners returns the enabled ports. A setting that opens both a TCP and a UDP port appears twice.
func (c Config) Listeners() (out []Listener) {
	p, turnTLS := c.Ports, c.TURN.TLS
	if c.TURNSharesHTTPSPort() {
		turnTLS = 0
	}
	for _, s := range []struct {
		key                string
		port               int
		networks           string
		required, forNodes bool
	}{
		{key: "ports.signal", port: p.Signal, networks: "tcp", required: true},
		{key: "ports.ice_tcp", port: p.MediaTCP, networks: "tcp"},
		{key: "ports.media_udp", port: p.MediaUDP, networks: "udp", required: true},
		{key: "ports.link", port: p.Link, networks: "udp", required: true, forNodes: true},
		{key: "ports.cluster", port: p.Cluster, networks: "tcp", required: true, forNodes: true},
		{key: "ports.gossip", port: p.Gossip, networks: "tcp udp", required: true, forNodes: true},
		{key: "turn.udp_port", port: c.TURN.UDP, networks: "udp"},
		{key: "turn.tcp_port", port: c.TURN.TCP, networks: "tcp"},
		{key: "turn.tls_port", port: turnTLS, networks: "tcp"},
		{key: "https.port", port: c.HTTPS.listenPort(c.HTTPS.Port), networks: "tcp"},
		{key: "https.redirect_port", port: c.HTTPS.listenPort(c.HTTPS.RedirectPort), networks: "tcp"},
		{key: "sip.port", port: c.SIP.Port, networks: "tcp udp"},
		{key: "sip.tls_port", port: c.SIP.TLS, networks: "tcp"},
		{key: "ingress.rtmp_port", port: c.Ingress.RTMP, networks: "tcp"},
		{key: "ingress.srt_port", port: c.Ingress.SRT, networks: "udp"},
	} {
		if s.port == 0 && !s.required {
			continue
		}
		for network := range strings.FieldsSeq(s.networks) {
			out = append(out, Listener{s.key, network, s.port, s.forNodes})
		}
	}
	return out
}

// ports checks that each port is in range and that no two settings use the same port and protocol.
func (v *validation) ports() {
	used := make(map[string]string)
	previous := ""
	for _, l := range v.c.Listeners() {
		at := fmt.Sprintf("%s port %d", l.Network, l.Port)
		switch other, taken := used[at]; {
		case l.Port >= 1 && l.Port <= 65535:
			if taken {
				v.invalid(l.Key, "uses %s, which is already used by %s", at, other)
			}
		case l.Key != previous:
			v.invalid(l.Key, "%d is not a port between 1 and 65535", l.Port)
		}
		used[at], previous = l.Key, l.Key
	}
}
