package config

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"strconv"
)

// Audit configures the audit log.
type Audit struct {
	Dir       string `yaml:"dir"`
	Addresses string `yaml:"addresses"` // Masked or Full
	Forward   string `yaml:"forward"`
	Facility  string `yaml:"facility"`
	TLSCA     string `yaml:"tls_ca"`
	TLSCert   string `yaml:"tls_cert"`
	TLSKey    string `yaml:"tls_key"`
}

// Values of Audit.Addresses.
const (
	Masked = "masked"
	Full   = "full"
)

var auditFields = []Field{
	{
		Key: "audit.dir", Example: "/var/log/maille/audit", ptr: func(c *Config) any { return &c.Audit.Dir },
		Doc: "Directory for the audit log, which records joins, leaves and changes made through the\n" +
			"server API. Empty means that no files are written.",
	},
	{
		Key: "audit.addresses", Example: "masked", ptr: func(c *Config) any { return &c.Audit.Addresses },
		Doc: "How IP addresses are logged: masked or full. Masked addresses are truncated to /24 for\n" +
			"IPv4 and /48 for IPv6.",
	},
	{
		Key: "audit.forward", Example: "tls://logs.example.org", ptr: func(c *Config) any { return &c.Audit.Forward },
		Doc: "Where to send the audit log, with or without audit.dir: journal, syslog (/dev/log),\n" +
			"unix:///PATH, or a syslog collector at udp://HOST, tcp://HOST or tls://HOST. The default\n" +
			"port is 514, or 6514 for TLS.",
	},
	{
		Key: "audit.facility", Example: "local3", ptr: func(c *Config) any { return &c.Audit.Facility },
		Doc: "Syslog facility of forwarded lines: authpriv, auth, daemon, user, or local0 to local7.",
	},
	{
		Key: "audit.tls_ca", Example: "/etc/maille/logs-ca.crt", ptr: func(c *Config) any { return &c.Audit.TLSCA },
		Doc: "PEM file with the CAs that may sign the collector's certificate. Empty means the system's\nCAs.",
	},
	{
		Key: "audit.tls_cert", Example: "/etc/maille/logs.crt", ptr: func(c *Config) any { return &c.Audit.TLSCert },
		Doc: "PEM file with a client certificate for the collector. It is reloaded when it changes.",
	},
	{
		Key: "audit.tls_key", Example: "/etc/maille/logs.key", ptr: func(c *Config) any { return &c.Audit.TLSKey },
		Doc: "PEM file with the client certificate's private key.",
	},
}

// defaultFacility is the one that distributions keep in a file that ordinary users cannot read.
const defaultFacility = "authpriv"

// facilities holds the codes of RFC 5424, section 6.2.1.
var facilities = map[string]int{
	"user": 1, "daemon": 3, "auth": 4, "authpriv": 10,
	"local0": 16, "local1": 17, "local2": 18, "local3": 19, "local4": 20, "local5": 21, "local6": 22, "local7": 23,
}

// FacilityCode returns the number of the syslog facility, or 0 if Facility is invalid.
func (a Audit) FacilityCode() int { return facilities[cmp.Or(a.Facility, defaultFacility)] }

// syslogPorts holds the default ports of RFC 5426 and RFC 5425. Plain TCP has none, but 514 is customary.
var syslogPorts = map[string]string{"udp": "514", "tcp": "514", "tls": "6514"}

var errCollector = errors.New("must be journal, syslog, unix:///PATH, or udp://, tcp:// or tls:// with HOST[:PORT]")

// Collector parses Forward. transport is journal or unix with the path of a socket, or udp, tcp or tls with host:port.
func (a Audit) Collector() (transport, address string, err error) {
	switch a.Forward {
	case "journal":
		return "journal", "/run/systemd/journal/socket", nil
	case "syslog":
		return "unix", "/dev/log", nil
	}
	u, err := url.Parse(a.Forward)
	if err != nil || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return "", "", errCollector
	}
	if u.Scheme == "unix" && u.Host == "" && u.Path != "" {
		return u.Scheme, u.Path, nil
	}
	port := cmp.Or(u.Port(), syslogPorts[u.Scheme])
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || syslogPorts[u.Scheme] == "" || u.Hostname() == "" || u.Path != "" {
		return "", "", errCollector
	}
	return u.Scheme, net.JoinHostPort(u.Hostname(), port), nil
}

func (v *validation) audit() {
	a := v.c.Audit
	if a.Addresses != Masked && a.Addresses != Full {
		v.invalid("audit.addresses", "%q must be masked or full", a.Addresses)
	}
	if a.FacilityCode() == 0 {
		v.invalid("audit.facility", "%q must be authpriv, auth, daemon, user, or local0 to local7", a.Facility)
	}
	transport, _, err := a.Collector()
	switch {
	case a.Forward != "" && err != nil:
		v.invalid("audit.forward", "%v", err) // not quoted, because it may contain a password
	case transport != "tls" && a.TLSCA+a.TLSCert+a.TLSKey != "":
		v.invalid("audit.forward", "must start with tls://, or the audit.tls settings would have no effect")
	case a.TLSCert != "" && a.TLSKey == "":
		v.missing("audit.tls_key")
	case a.TLSCert == "" && a.TLSKey != "":
		v.missing("audit.tls_cert")
	}
}
