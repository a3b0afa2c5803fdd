package config

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"github.com/goccy/go-yaml/ast"
)

const (
	// defaultExpiresS is short, because a failed node's binding stays at the registrar until it expires.
	defaultExpiresS = 300
	// minExpiresS keeps refreshes below the rate at which providers block a client.
	minExpiresS = 30
	// maxExpiresS is a day, the longest expiry that registrars commonly grant.
	maxExpiresS = 86400
)

// SIPRegistration is the account of a line that needs REGISTER (RFC 3261 section 10).
type SIPRegistration struct {
	// Registrar is a host or host:port. The host is also the domain of the address of record.
	Registrar string `yaml:"registrar" json:"registrar"`
	// Username is the user part of the address of record.
	Username string `yaml:"username" json:"username"`
	// AuthUsername is the user name for digest authentication. Empty means Username.
	AuthUsername string `yaml:"auth_username" json:"auth_username"`
	Password     string `yaml:"password" json:"password"`
	// Proxy is the host or host:port of an outbound proxy. Empty means that requests go directly to Registrar.
	Proxy string `yaml:"proxy" json:"proxy"`
	// Transport is "udp", "tcp" or "tls".
	Transport string `yaml:"transport" json:"transport"`
	// ExpiresS is the expiry to ask for, in seconds.
	ExpiresS uint32 `yaml:"expires_s" json:"expires_s"`
}

// String returns the address of record without its scheme. It omits the password to keep it out of logs.
func (r SIPRegistration) String() string { return r.Username + "@" + r.Registrar }

// set parses a mapping. Its errors never include values, which may be secret.
func (r *SIPRegistration) set(n ast.Node) error {
	*r = SIPRegistration{Transport: "udp", ExpiresS: defaultExpiresS}
	texts := map[string]*string{
		"registrar": &r.Registrar, "username": &r.Username, "auth_username": &r.AuthUsername, "password": &r.Password,
		"proxy": &r.Proxy, "transport": &r.Transport,
	}
	err := pairs(n, func(key string, value ast.Node) error {
		text, err := scalar(value)
		switch {
		case err != nil:
			return fmt.Errorf("%s %w", key, err)
		case texts[key] != nil:
			*texts[key] = text
		case key == "expires_s":
			seconds, err := strconv.ParseUint(text, 10, 32)
			if err != nil {
				return errors.New("expires_s must be a number of seconds")
			}
			r.ExpiresS = uint32(seconds)
		default:
			return errors.New("unknown key; expected one of registrar, username, auth_username, password, proxy, transport, expires_s")
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("register: %w", err)
	}
	r.Transport = strings.ToLower(r.Transport)
	return nil
}

// checkRegistration validates the registration of trunk i. The error continues a sentence that names the trunk.
func (s SIP) checkRegistration(i int) error {
	t := s.Trunks[i]
	r := t.Register
	switch {
	case t.Username != "" || t.Password != "":
		return errors.New("has a username or password beside register, but a registrar does not answer challenges; put them under register")
	case r.Registrar == "" || r.Username == "" || r.Password == "":
		return errors.New("needs register.registrar, register.username and register.password")
	case !isSIPHostPort(r.Registrar):
		return errors.New("has a register.registrar that is not a host or host:port, such as sip.example.org")
	case r.Proxy != "" && !isSIPHostPort(r.Proxy):
		return errors.New("has a register.proxy that is not a host or host:port, such as edge.example.org:5060")
	case strings.Contains(r.Username, "@"):
		return errors.New("has an @ in register.username; put the domain in register.registrar, or the whole name in register.auth_username")
	case strings.ContainsFunc(r.Username+r.AuthUsername, unicode.IsControl):
		return errors.New("has a control character in register.username or register.auth_username")
	case r.Transport != "udp" && r.Transport != "tcp" && r.Transport != "tls":
		return errors.New("has a register.transport other than udp, tcp or tls")
	case r.Transport == "tls" && s.TLS == 0:
		return errors.New("registers over TLS, which needs sip.tls_port")
	case r.Transport != "tls" && s.Port == 0:
		return errors.New("registers over UDP or TCP, which needs sip.port")
	case r.ExpiresS < minExpiresS || r.ExpiresS > maxExpiresS:
		return fmt.Errorf("needs a register.expires_s between %d and %d", minExpiresS, maxExpiresS)
	}
	for j, other := range s.Trunks[:i] {
		if other.Register != nil && other.Register.String() == r.String() {
			return fmt.Errorf("registers the same line as entry %d", j+1)
		}
	}
	return nil
}

var sipHostPort = regexp.MustCompile(`^(?:[A-Za-z0-9][A-Za-z0-9._-]{0,252}|\[([0-9A-Fa-f:.]+)\])(?::(\d+))?$`)

// isSIPHostPort reports whether s is the hostport of a SIP URI (RFC 3261 section 25.1).
func isSIPHostPort(s string) bool {
	m := sipHostPort.FindStringSubmatch(s)
	if m == nil {
		return false
	}
	if a, _ := netip.ParseAddr(m[1]); m[1] != "" && !a.Is6() {
		return false
	}
	port, err := strconv.ParseUint(m[2], 10, 16)
	return m[2] == "" || err == nil && port > 0
}
