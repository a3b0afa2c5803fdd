package config

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
)

// SIPPINHook configures the backend that is asked to create a dispatch rule for an unknown PIN.
type SIPPINHook struct {
	URL       string   `yaml:"url"`
	Token     string   `yaml:"token"`
	PINLength uint32   `yaml:"pin_length"`
	Trunks    []string `yaml:"trunks"`
}

const (
	// MaxPINLength is the maximum length of a PIN, in digits.
	MaxPINLength = 32
	// defaultHookPINLength is the default length of La Suite Meet's PINs.
	defaultHookPINLength = 10
)

var sipPINHookFields = []Field{
	{
		Key: "sip.pin_hook.url", Example: "https://meet.example.org/api/v1.0/roomkit/join/", ptr: func(c *Config) any { return &c.SIP.PINHook.URL },
		Doc: "URL to which a node posts an unknown PIN. The hook is off if this is empty.",
	},
	{
		Key: "sip.pin_hook.token", Secret: true, Example: "the-server-to-server-token", ptr: func(c *Config) any { return &c.SIP.PINHook.Token },
		Doc: "Bearer token of those requests.",
	},
	{
		Key: "sip.pin_hook.pin_length", Example: "10", ptr: func(c *Config) any { return &c.SIP.PINHook.PINLength },
		Doc: "Number of digits in the backend's longest PIN. 0 means 10.",
	},
	{
		Key: "sip.pin_hook.trunks", Example: "[meeting-rooms]", ptr: func(c *Config) any { return &c.SIP.PINHook.Trunks },
		Doc: "Names or IDs of the trunks whose callers use the hook. Empty means all.",
	},
}

// String omits the URL and the token to keep secrets out of logs.
func (SIPPINHook) String() string { return "PIN hook" }

// LongestPIN returns the length of the longest PIN that the hook takes from a trunk's callers, or 0 if it takes none.
func (h SIPPINHook) LongestPIN(trunkID, trunkName string) int {
	if h.URL == "" || len(h.Trunks) > 0 && !slices.Contains(h.Trunks, trunkID) && !slices.Contains(h.Trunks, cmp.Or(trunkName, trunkID)) {
		return 0
	}
	return int(cmp.Or(h.PINLength, defaultHookPINLength))
}

func (v *validation) sipPINHook() {
	h := v.c.SIP.PINHook
	if h.URL == "" {
		return
	}
	// The URL is not quoted, because it may contain a password.
	if u, err := url.Parse(h.URL); err != nil || u.Hostname() == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
		v.invalid("sip.pin_hook.url", "must be an http:// or https:// URL without credentials")
	}
	if h.Token == "" || strings.ContainsFunc(h.Token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		v.invalid("sip.pin_hook.token", "must be set to printable ASCII without spaces, because sip.pin_hook.url is set")
	}
	if h.PINLength > MaxPINLength {
		v.invalid("sip.pin_hook.pin_length", "is %d; the maximum is %d", h.PINLength, MaxPINLength)
	}
}
