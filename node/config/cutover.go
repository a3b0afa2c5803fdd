package config

import (
	"errors"
	"net/url"
	"strings"
)

// Cutover configures the gradual switch from a LiveKit deployment.
type Cutover struct {
	URL string `yaml:"url"`
	SIP string `yaml:"sip"`
}

var cutoverFields = []Field{
	{
		Key: "cutover.url", Example: "http://livekit.internal:7880", ptr: func(c *Config) any { return &c.Cutover.URL },
		Doc: "Address of a LiveKit deployment that has the same API keys. The node passes all rooms to\n" +
			"it, except those that `maille cutover set` selects. It must not lead back to the nodes.",
	},
	{
		Key: "cutover.sip", Example: "livekit-sip.internal:5060", ptr: func(c *Config) any { return &c.Cutover.SIP },
		Doc: "Host and port of that deployment's SIP service. The node forwards the callers who enter\n" +
			"the PIN of one of LiveKit's rooms to it. Without it, such a PIN is unknown.",
	},
}

// Target returns URL with the scheme http or https.
func (c Cutover) Target() (*url.URL, error) {
	u, err := url.Parse(strings.TrimRight(c.URL, "/"))
	if err == nil {
		u.Scheme = map[string]string{"http": "http", "ws": "http", "https": "https", "wss": "https"}[u.Scheme]
	}
	if err != nil || u.Scheme == "" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("must be an http, https, ws or wss URL without a user or a query")
	}
	return u, nil
}

// Matches reports whether a name matches a pattern, in which * matches any text.
func Matches(pattern, name string) bool { return matches(pattern, name) }

func (v *validation) cutover() {
	if _, err := v.c.Cutover.Target(); err != nil && v.c.Cutover.URL != "" {
		v.invalid("cutover.url", "%v", err) // not quoted, because it may contain a password
	}
	switch sip := v.c.Cutover.SIP; {
	case sip == "":
	case v.c.Cutover.URL == "":
		v.invalid("cutover.sip", "needs cutover.url; set both or neither")
	case !isSIPHostPort(sip):
		v.invalid("cutover.sip", "must be a host or host:port, without the sip: scheme")
	}
}
