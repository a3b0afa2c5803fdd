package migrate

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"maille/node/config"
)

// httpsPort is the port that LiveKit's server gives clients for TURN over TLS, whichever port it listens on.
const httpsPort = 443

func (t *translation) turn() {
	if !t.flag("turn.enabled") {
		return
	}
	if t.count("turn.udp_port") != 0 {
		t.set("turn.udp_port", t.count("turn.udp_port"), "turn.udp_port", "turn.enabled")
	}
	// LiveKit's server uses the domain only for TLS. It often names a load balancer that does not forward UDP.
	if port := t.count("turn.tls_port"); port != 0 {
		t.set("turn.tls_port", port, "turn.tls_port", "turn.enabled")
		t.set("turn.domain", t.text("turn.domain"), "turn.domain")
		if t.flag("turn.external_tls") {
			t.set("turn.external_tls", true, "turn.external_tls")
		} else {
			t.set("turn.cert", t.absolute(t.text("turn.cert_file")), "turn.cert_file")
			t.set("turn.key", t.absolute(t.text("turn.key_file")), "turn.key_file")
			if port != httpsPort {
				t.note(Attention, fmt.Sprintf("clients connect to TCP port %d, whereas LiveKit sends them to %d; open that port, or set turn.tls_port to %[2]d", port, httpsPort), "turn.tls_port")
			}
		}
	}
	t.requireBind("turn.bind_addresses")
}

func (t *translation) turnProxyProtocol() {
	const key, trusted = "turn.proxy_protocol", "turn.proxy_protocol_trusted_cidrs"
	if !t.flag(key) || t.Config.TURN.TLS == 0 {
		return
	}
	proxies := t.networkTexts(trusted)
	if !t.has(trusted) {
		proxies = []string{"127.0.0.0/8", "::1/128"} // LiveKit's default
	}
	t.set("proxy_protocol", "turn.tls_port", key)
	t.set("trusted_proxies", proxies, trusted)
	t.note(Attention, "other hosts can still connect to turn.tls_port, without a header, and these proxies are also trusted for X-Forwarded-For", key)
}

// requireBind refuses a list of listen addresses unless it includes those that the node listens on.
func (t *translation) requireBind(key string) {
	ips := t.addresses(key)
	if len(ips) > 0 && !slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.IsUnspecified() || ip.String() == t.Config.Bind }) {
		t.note(refused, fmt.Sprintf("media, TURN and SIP share one address, which you can set with --bind %s", ips[0]), key)
	}
}

func (t *translation) turnServers() {
	const key = "rtc.turn_servers"
	var entries []struct {
		Host, Protocol, Username, Credential, Secret string

		Port            int
		TTL             uint32
		SecretFile      string `yaml:"secret_file"`
		CredentialsFile string `yaml:"credentials_file"`
	}
	t.decodeEntries(key, &entries, "a list of servers, each with a host, a port and a protocol")
	var servers []config.ICEServer
	for _, e := range entries {
		scheme, transport, port := "turn", "tcp", 3478 // RFC 8656 section 5
		switch e.Protocol {
		case "tls":
			scheme, port = "turns", 5349
		case "udp":
			transport = "udp"
		}
		s := config.ICEServer{URLs: []string{scheme + ":" + net.JoinHostPort(strings.Trim(e.Host, "[]"), strconv.Itoa(cmp.Or(e.Port, port))) + "?transport=" + transport}}
		if e.Secret == "" && e.SecretFile != "" {
			text, _ := t.secretFile(key, e.SecretFile)
			e.Secret = strings.TrimSpace(string(text))
		}
		switch {
		case e.Secret != "":
			s.Secret, s.TTLS = e.Secret, e.TTL
		case e.CredentialsFile != "" && e.Username == "" && e.Credential == "":
			s.Username, s.Credential = t.turnCredentials(key, e.CredentialsFile)
		default:
			s.Username, s.Credential = e.Username, e.Credential
		}
		servers = append(servers, s)
	}
	if len(servers) > 0 {
		t.addICEServers(key, servers...)
	}
}

func (t *translation) turnCredentials(key, path string) (username, credential string) {
	var file struct{ Username, Credential string }
	if text, ok := t.secretFile(key, path); ok && (!decodeText(text, &file) || file.Username == "" || file.Credential == "") {
		t.fail(key, "has a credentials_file that must contain a username and a credential")
	}
	return file.Username, file.Credential
}

func (t *translation) addICEServers(from string, servers ...config.ICEServer) {
	var all []map[string]any
	for _, s := range slices.Concat(t.Config.ICEServers, servers) {
		all = append(all, map[string]any{"urls": s.URLs, "username": s.Username, "credential": s.Credential, "secret": s.Secret, "ttl_s": s.TTLS})
	}
	t.set("ice_servers", all, from)
}
