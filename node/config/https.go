package config

import (
	"net"
	"net/mail"
	"net/url"
	"strconv"
	"strings"
)

// DefaultHTTPSPort is the port that almost every firewall allows, and the only one on which a CA validates a
// TLS-ALPN-01 challenge (RFC 8737 section 3).
const DefaultHTTPSPort = 443

// HTTPS configures the node's own TLS termination. It is enabled if Domain is set.
type HTTPS struct {
	Domain       string `yaml:"domain"`
	Port         int    `yaml:"port"`
	Cert         string `yaml:"cert"`
	Key          string `yaml:"key"`
	Email        string `yaml:"email"`
	ACMEURL      string `yaml:"acme_url"`
	RedirectPort int    `yaml:"redirect_port"`
	HSTSDays     uint32 `yaml:"hsts_days"`
}

var httpsFields = []Field{
	{
		Key: "https.domain", Example: "meet.example.org", ptr: func(c *Config) any { return &c.HTTPS.Domain },
		Doc: "Host name of this node, which other nodes can share. Setting it enables HTTPS. Without cert\nand key, the node obtains and renews its certificate by ACME, and thereby accepts the CA's\nterms of service.",
	},
	{
		Key: "https.port", Example: "443", ptr: func(c *Config) any { return &c.HTTPS.Port },
		Doc: "TCP port for signalling, the server API and TURN, all over TLS.",
	},
	{
		Key: "https.cert", Example: "/etc/maille/https.crt", ptr: func(c *Config) any { return &c.HTTPS.Cert },
		Doc: "PEM file with a certificate and its chain, to use instead of ACME. It is reloaded when it\nchanges.",
	},
	{
		Key: "https.key", Example: "/etc/maille/https.key", ptr: func(c *Config) any { return &c.HTTPS.Key },
		Doc: "PEM file with the certificate's private key.",
	},
	{
		Key: "https.email", Example: "ops@example.org", ptr: func(c *Config) any { return &c.HTTPS.Email },
		Doc: "Contact address for the ACME account. It is optional.",
	},
	{
		Key: "https.acme_url", Example: "https://acme.example.org/directory", ptr: func(c *Config) any { return &c.HTTPS.ACMEURL },
		Doc: "Directory URL of the ACME server. Empty means Let's Encrypt. A private CA must be in the\nsystem's trust store, or in the file that SSL_CERT_FILE names.",
	},
	{
		Key: "https.redirect_port", Example: "80", ptr: func(c *Config) any { return &c.HTTPS.RedirectPort },
		Doc: "TCP port on which plain HTTP requests are redirected to HTTPS. 0 disables it.",
	},
	{
		Key: "https.hsts_days", Example: "365", ptr: func(c *Config) any { return &c.HTTPS.HSTSDays },
		Doc: "Days for which browsers then refuse plain HTTP and invalid certificates for this host name,\non every port (HSTS). 0 disables it.",
	},
}

// listenPort returns port, or 0 if HTTPS is disabled.
func (h HTTPS) listenPort(port int) int {
	if h.Domain == "" {
		return 0
	}
	return port
}

// Authority returns the host and port for a URL.
func (h HTTPS) Authority() string {
	if h.Port == DefaultHTTPSPort {
		return h.Domain
	}
	return net.JoinHostPort(h.Domain, strconv.Itoa(h.Port))
}

// https validates the HTTPS settings. Port, Email and ACMEURL are allowed without Domain, so that a mesh can share
// them.
func (v *validation) https() {
	h := v.c.HTTPS
	v.hostName("https.domain", h.Domain)
	v.keyPair("https", h.Cert, h.Key)
	if h.Domain == "" && h.Cert != "" {
		v.invalid("https.domain", "is not set, but https.cert requires it")
	}
	if h.Domain != "" && h.Port == 0 {
		v.invalid("https.port", "0 is not a port between 1 and 65535; to disable HTTPS, remove https.domain")
	}
	if a, err := mail.ParseAddress(h.Email); h.Email != "" && (err != nil || a.Address != h.Email) {
		v.invalid("https.email", "%q is not an email address", h.Email)
	}
	if u, err := url.Parse(h.ACMEURL); h.ACMEURL != "" && (err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil) {
		v.invalid("https.acme_url", "must be an https:// URL without a user name or password")
	}
}

// maxHostName is the maximum length of a DNS name in text form (RFC 1035 section 2.3.4).
const maxHostName = 253

// hostName validates an optional name that clients check a certificate against.
func (v *validation) hostName(key, name string) {
	if name != "" && (len(name) > maxHostName || isIP(name) || strings.Contains(name, ":") || checkICEURL("turn:"+name+":443") != nil) {
		v.invalid(key, "%q is not a host name", name)
	}
}

// keyPair checks that the cert and key settings of a section are set together.
func (v *validation) keyPair(section, cert, key string) {
	switch {
	case cert != "" && key == "":
		v.invalid(section+".key", "is not set, but %s.cert requires it", section)
	case cert == "" && key != "":
		v.invalid(section+".cert", "is not set, but %s.key requires it", section)
	}
}
