package config

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// SIP configures phone calls. The node only listens for calls if it has both a port and a trunk.
type SIP struct {
	Port       int       `yaml:"port"`
	TLS        int       `yaml:"tls_port"`
	Cert       string    `yaml:"cert"`
	Key        string    `yaml:"key"`
	MediaPorts string    `yaml:"media_ports"`
	Trunks     SIPTrunks `yaml:"trunks"`
	Language   string    `yaml:"language"`
	Sentences  string    `yaml:"sentences"`
	WaitS      uint32    `yaml:"wait_s"`

	MediaTimeoutS uint32     `yaml:"media_timeout_s"`
	PINHook       SIPPINHook `yaml:"pin_hook"`
}

// Languages lists the languages in which voice prompts are available.
var Languages = []string{"en", "fr"}

// SIPTrunk is a source of inbound calls: a carrier or the operator's own PBX.
type SIPTrunk struct {
	Name string `yaml:"name"`
	// Addresses are IP addresses and networks.
	Addresses []string `yaml:"addresses"`
	// Numbers lists the numbers that may be called. Empty means all.
	Numbers  []string `yaml:"numbers"`
	Username string   `yaml:"username"`
	Password string   `yaml:"password"`
	// Register is set for a line that delivers calls only to a registered contact.
	Register *SIPRegistration `yaml:"register"`
}

// String omits the password to keep it out of logs.
func (t SIPTrunk) String() string { return t.Name }

// SIPTrunks is a list of trunks.
type SIPTrunks []SIPTrunk

// set parses a sequence of mappings. Its errors never include values, which may be secret.
func (l *SIPTrunks) set(n ast.Node) error {
	*l = nil
	seq, ok := n.(*ast.SequenceNode)
	if !ok {
		return errors.New("must be a list of trunks")
	}
	for i, v := range seq.Values {
		var t SIPTrunk
		err := pairs(v, func(key string, value ast.Node) (err error) {
			switch key {
			case "name":
				t.Name, err = scalar(value)
			case "addresses":
				t.Addresses, err = list(value)
			case "numbers":
				t.Numbers, err = list(value)
			case "username":
				t.Username, err = scalar(value)
			case "password":
				t.Password, err = scalar(value)
			case "register":
				t.Register = new(SIPRegistration)
				err = t.Register.set(value)
			default:
				err = errors.New("unknown key; expected one of name, addresses, numbers, username, password, register")
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("entry %d: %w", i+1, err)
		}
		*l = append(*l, t)
	}
	return nil
}

// MediaRange returns the first and last port of the RTP port range.
func (s SIP) MediaRange() (first, last int, err error) {
	a, b, _ := strings.Cut(s.MediaPorts, "-")
	first, errFirst := strconv.Atoi(a)
	last, errLast := strconv.Atoi(b)
	if errFirst != nil || errLast != nil || first < 1024 || last > 65535 || first > last {
		return 0, 0, errors.New("is not a port range between 1024 and 65535")
	}
	return first, last, nil
}

func (v *validation) sip() {
	s := v.c.SIP
	if s.Port == 0 && s.TLS == 0 {
		return
	}
	if _, _, err := s.MediaRange(); err != nil {
		v.invalid("sip.media_ports", "%q %v", s.MediaPorts, err)
	}
	if !slices.Contains(Languages, s.Language) {
		v.invalid("sip.language", "%q must be one of %s", s.Language, strings.Join(Languages, ", "))
	}
	for _, f := range []struct{ key, value string }{{"sip.cert", s.Cert}, {"sip.key", s.Key}} {
		if s.TLS != 0 && f.value == "" {
			v.invalid(f.key, "is not set, but sip.tls_port requires it")
		}
	}
	v.sipPINHook()
	names := make(map[string]bool)
	for i, t := range s.Trunks {
		if t.Name == "" || names[t.Name] {
			v.invalid("sip.trunks", "entry %d must have a unique name", i+1)
		}
		names[t.Name] = true
		switch {
		case t.Register != nil:
			if err := s.checkRegistration(i); err != nil {
				v.invalid("sip.trunks", "entry %d %v", i+1, err)
			}
		case (t.Username == "") != (t.Password == ""):
			v.invalid("sip.trunks", "entry %d must have both a username and a password, or neither", i+1)
		case len(t.Addresses) == 0 && t.Username == "":
			v.invalid("sip.trunks", "entry %d has neither addresses nor a username and password, so anyone could call", i+1)
		}
		v.sipEntries(i+1, "numbers", t.Numbers, CheckSIPNumber)
		if t.Register == nil { // a line also takes calls from its registrar
			v.sipEntries(i+1, "addresses", t.Addresses, CheckSIPSource)
		}
		for _, a := range t.Addresses {
			if _, err := ParseNetwork(a); err != nil {
				v.invalid("sip.trunks", "entry %d contains %q, which is not an IP address or CIDR prefix", i+1, a)
			}
		}
	}
}

// ParseNetwork parses a CIDR prefix, or a single IP address as a full-length prefix.
func ParseNetwork(s string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(s); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	p, err := netip.ParsePrefix(s)
	return p.Masked(), err
}
