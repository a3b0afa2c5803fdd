package config

import (
	"net/url"
	"regexp"
	"strings"
)

// Meetings configures the meeting service.
type Meetings struct {
	Enabled                bool   `yaml:"enabled"`
	URL                    string `yaml:"url"`
	DialInNumber           string `yaml:"dial_in_number"`
	PerUser                uint32 `yaml:"per_user"`
	ExpiryDays             uint32 `yaml:"expiry_days"`
	RecordingRetentionDays uint32 `yaml:"recording_retention_days"`
	OIDC                   OIDC   `yaml:"oidc"`
}

// On reports whether the node offers the meeting service.
func (m Meetings) On() bool { return m.Enabled || m.OIDC.Issuer != "" }

// OIDC configures sign-in by OpenID Connect. It is enabled if Issuer is set.
type OIDC struct {
	Issuer         string   `yaml:"issuer"`
	ClientID       string   `yaml:"client_id"`
	ClientSecret   string   `yaml:"client_secret"`
	Name           string   `yaml:"name"`
	Profile        string   `yaml:"profile"` // StandardOIDC or ProConnect
	Scopes         []string `yaml:"scopes"`
	ACR            []string `yaml:"acr"`
	DisablePKCE    bool     `yaml:"disable_pkce"`
	SessionS       uint32   `yaml:"session_s"`
	CreatorDomains []string `yaml:"creator_domains"`
	CreatorClaims  []string `yaml:"creator_claims"`
}

// Values of OIDC.Profile. The empty string means StandardOIDC.
const (
	StandardOIDC = "standard"
	ProConnect   = "proconnect"
)

const (
	// maxMeetingsPerUser keeps the store entry that holds a user's meetings small.
	maxMeetingsPerUser = 200
	// maxMeetingDays and maxSignInS catch a value in the wrong unit.
	maxMeetingDays = 3650
	maxSignInS     = 90 * 24 * 3600
)

var defaultMeetings = Meetings{PerUser: 50, ExpiryDays: 400, RecordingRetentionDays: 30, OIDC: OIDC{Profile: StandardOIDC, SessionS: 12 * 3600}}

var meetingsFields = []Field{
	{
		Key: "meetings.enabled", Example: "true", ptr: func(c *Config) any { return &c.Meetings.Enabled },
		Doc: "Offer the meeting service at /m/. Setting oidc.issuer also enables it.",
	},
	{
		Key: "meetings.url", Example: "https://meet.example.org", ptr: func(c *Config) any { return &c.Meetings.URL },
		Doc: "Address at which users reach the service, for the links that maille meeting prints.\nEmpty means the signalling URL of this node.",
	},
	{
		Key: "meetings.dial_in_number", Example: `"+33 1 99 00 12 34"`, ptr: func(c *Config) any { return &c.Meetings.DialInNumber },
		Doc: "Phone number of an inbound SIP trunk, in international format. Callers to this number join\na meeting with its PIN, unless it requires sign-in. Empty disables dial-in.",
	},
	{
		Key: "meetings.per_user", Example: "50", ptr: func(c *Config) any { return &c.Meetings.PerUser },
		Doc: "Number of meetings that one user can own, at most 200.",
	},
	{
		Key: "meetings.expiry_days", Example: "400", ptr: func(c *Config) any { return &c.Meetings.ExpiryDays },
		Doc: "Days without use after which a meeting and its links are deleted, with up to a day of\ngrace.",
	},
	{
		Key: "meetings.recording_retention_days", Example: "30", ptr: func(c *Config) any { return &c.Meetings.RecordingRetentionDays },
		Doc: "Days after which a meeting's recordings, transcripts and minutes are deleted.",
	},
	{
		Key: "meetings.oidc.issuer", Example: "https://id.example.org", ptr: func(c *Config) any { return &c.Meetings.OIDC.Issuer },
		Doc: "URL of the provider. Empty disables sign-in.",
	},
	{
		Key: "meetings.oidc.client_id", Example: "maille", ptr: func(c *Config) any { return &c.Meetings.OIDC.ClientID },
		Doc: "Client ID that is registered with the provider.",
	},
	{
		Key: "meetings.oidc.client_secret", Example: "the-secret-of-this-client", Secret: true, ptr: func(c *Config) any { return &c.Meetings.OIDC.ClientSecret },
		Doc: "Secret of that client.",
	},
	{
		Key: "meetings.oidc.name", Example: "ProConnect", ptr: func(c *Config) any { return &c.Meetings.OIDC.Name },
		Doc: "Name of the provider on the sign-in button.",
	},
	{
		Key: "meetings.oidc.profile", Example: "proconnect", ptr: func(c *Config) any { return &c.Meetings.OIDC.Profile },
		Doc: "standard, or proconnect for the scopes and parameters that ProConnect requires.",
	},
	{
		Key: "meetings.oidc.scopes", Example: "[openid, profile, email, groups]", ptr: func(c *Config) any { return &c.Meetings.OIDC.Scopes },
		Doc: "Scopes to request. Empty means those of the profile.",
	},
	{
		Key: "meetings.oidc.acr", Example: "[eidas2, eidas3]", ptr: func(c *Config) any { return &c.Meetings.OIDC.ACR },
		Doc: "Authentication levels to request. The ID token must have one of them.",
	},
	{
		Key: "meetings.oidc.disable_pkce", Example: "true", ptr: func(c *Config) any { return &c.Meetings.OIDC.DisablePKCE },
		Doc: "Omit PKCE, for a provider that rejects its parameters.",
	},
	{
		Key: "meetings.oidc.session_s", Example: "43200", ptr: func(c *Config) any { return &c.Meetings.OIDC.SessionS },
		Doc: "Seconds for which a user stays signed in.",
	},
	{
		Key: "meetings.oidc.creator_domains", Example: "[example.org]", ptr: func(c *Config) any { return &c.Meetings.OIDC.CreatorDomains },
		Doc: "Users with a verified email address in one of these domains can create meetings. \"*\"\nallows every signed-in user.",
	},
	{
		Key: "meetings.oidc.creator_claims", Example: "[groups=staff]", ptr: func(c *Config) any { return &c.Meetings.OIDC.CreatorClaims },
		Doc: "Users with one of these claims, written as claim=value, can also create meetings.",
	},
}

// internationalNumber matches an E.164 number, whose digits may be grouped.
var internationalNumber = regexp.MustCompile(`^\+([0-9][ .-]?){4,14}[0-9]$`)

func (v *validation) meetings() {
	m := v.c.Meetings
	if !m.On() {
		return
	}
	if u, err := url.Parse(m.URL); m.URL != "" && (err != nil || !secureURL(u) || strings.TrimSuffix(m.URL, "/") != u.Scheme+"://"+u.Host) {
		v.invalid("meetings.url", "must be an https:// URL without a path")
	}
	if m.DialInNumber != "" && !internationalNumber.MatchString(m.DialInNumber) {
		v.invalid("meetings.dial_in_number", "%q is not a phone number in international format", m.DialInNumber)
	}
	v.positiveUpTo("meetings.per_user", m.PerUser, maxMeetingsPerUser)
	v.positiveUpTo("meetings.expiry_days", m.ExpiryDays, maxMeetingDays)
	v.positiveUpTo("meetings.recording_retention_days", m.RecordingRetentionDays, maxMeetingDays)
	if m.OIDC.Issuer != "" {
		v.oidc(m.OIDC)
	}
}

func (v *validation) oidc(o OIDC) {
	if u, err := url.Parse(o.Issuer); err != nil || !secureURL(u) || u.RawQuery != "" || u.Fragment != "" {
		v.invalid("meetings.oidc.issuer", "must be an https:// URL without a user name, query or fragment")
	}
	if o.ClientID == "" {
		v.invalid("meetings.oidc.client_id", "is not set, but meetings.oidc.issuer requires it")
	}
	if o.ClientSecret == "" {
		v.invalid("meetings.oidc.client_secret", "is not set, but meetings.oidc.issuer requires it")
	}
	if o.Profile != "" && o.Profile != StandardOIDC && o.Profile != ProConnect {
		v.invalid("meetings.oidc.profile", "%q must be %s or %s", o.Profile, StandardOIDC, ProConnect)
	}
	v.positiveUpTo("meetings.oidc.session_s", o.SessionS, maxSignInS)
	if len(o.CreatorDomains)+len(o.CreatorClaims) == 0 {
		v.invalid("meetings.oidc.creator_domains", "or creator_claims must say who can create meetings")
	}
	for _, rule := range o.CreatorClaims {
		if claim, value, _ := strings.Cut(rule, "="); claim == "" || value == "" {
			v.invalid("meetings.oidc.creator_claims", "%q must have the form claim=value", rule)
		}
	}
}

func (v *validation) positiveUpTo(key string, value, limit uint32) {
	if value == 0 || value > limit {
		v.invalid(key, "%d must be between 1 and %d", value, limit)
	}
}

// secureURL reports whether u has no credentials, and uses HTTPS or stays on this machine.
func secureURL(u *url.URL) bool {
	local := u.Hostname() == "localhost" || loopback(u.Hostname())
	return u.Host != "" && u.User == nil && (u.Scheme == "https" || u.Scheme == "http" && local)
}
