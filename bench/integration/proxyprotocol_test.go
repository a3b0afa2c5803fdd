package integration

import (
	"crypto/tls"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/node/https/certificate/certtest"
)

// Behind a layer-4 proxy, the audit log has the address from the PROXY protocol header, and ignores X-Forwarded-For,
// which the client controls.
func TestProxyProtocolAddressInAuditLog(t *testing.T) {
	dir := t.TempDir()
	clients := map[string]string{"7880": "203.0.113.1", "443": "203.0.113.2"}
	synctest.Test(t, func(t *testing.T) {
		cert := certtest.File(t, time.Hour, "meet.example.org")
		c := StartWith(t, 36, time.Millisecond, func(cfg *config.Config) {
			cfg.Audit.Dir, cfg.Audit.Addresses = dir, config.Full
			cfg.HTTPS.Domain, cfg.HTTPS.Cert, cfg.HTTPS.Key = "meet.example.org", cert, cert
			cfg.TrustedProxies = config.Prefixes{netip.MustParsePrefix("10.9.0.1/32")}
			cfg.ProxyProtocol = []string{"ports.signal", "https.port"}
		}, "paris")
		proxy := c.Net.Host("proxy", "paris", "10.9.0.1")
		for port, client := range clients {
			conn, err := proxy.DialContext(t.Context(), "tcp", c.Nodes["paris"].Host.IP().String()+":"+port)
			check(t, err)
			_, err = io.WriteString(conn, "PROXY TCP4 "+client+" 10.9.0.1 50000 443\r\n")
			check(t, err)
			if port == "443" {
				conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
			}
			_, err = io.WriteString(conn, "POST /whip/v1 HTTP/1.0\r\nAuthorization: Bearer a.b.c\r\nContent-Type: application/sdp\r\nX-Forwarded-For: 192.0.2.7\r\n\r\n")
			check(t, err)
			if response, _ := io.ReadAll(conn); !strings.HasPrefix(string(response), "HTTP/1.0 401") {
				t.Errorf("port %s answers %q", port, response)
			}
			_ = conn.Close()
		}
	})
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	check(t, err)
	var log []byte
	for _, name := range files {
		b, err := os.ReadFile(name)
		check(t, err)
		log = append(log, b...)
	}
	for port, client := range clients {
		if !strings.Contains(string(log), `"address":"`+client+`"`) {
			t.Errorf("the client of port %s is not logged as %s:\n%s", port, client, log)
		}
	}
}
