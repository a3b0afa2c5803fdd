package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestProxyProtocol(t *testing.T) {
	const trusted = "MAILLE_TRUSTED_PROXIES=127.0.0.1 "
	for env, want := range map[string]string{
		trusted: "ports []",
		trusted + "MAILLE_PROXY_PROTOCOL=ports.signal,turn.tcp_port,https.port MAILLE_TURN_TCP_PORT=3478":      "ports [7880 3478]",
		trusted + "MAILLE_PROXY_PROTOCOL=ports.cluster":                                                        "is not one of",
		trusted + "MAILLE_PROXY_PROTOCOL=turn.tls_port MAILLE_TURN_TLS_PORT=443 MAILLE_HTTPS_DOMAIN=a.example": "list https.port instead",
		"MAILLE_PROXY_PROTOCOL=ports.signal":                                                                   "proxy_protocol requires it",
	} {
		c := Default()
		if err := c.SetEnv(strings.Fields(env)); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(c.Validate())
		if !strings.Contains(got, "proxy_protocol") {
			got = fmt.Sprint("ports ", c.ProxyProtocolPorts())
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", env, got, want)
		}
	}
}
