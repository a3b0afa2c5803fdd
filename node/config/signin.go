package config

import (
	"net/url"
	"strings"
	"time"
)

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
	TrustEmail     bool     `yaml:"trust_email"`
	AllowedDomains []string `yaml:"allowed_domains"`
	AllowedClaims  []string `yaml:"allowed_claims"`
	MemberDomains  []string `yaml:"member_domains"`
	MemberClaims   []string `yaml:"member_claims"`
}

// Values of OIDC.Profile. The empty string means StandardOIDC.
const (
	StandardOIDC = "standard"
	ProConnect   = "proconnect"
)

// proConnectSignInLife is the default for ProConnect, which sends no back-channel logout. It is not shorter, because a
// host whose sign-in lapses during a long meeting has to sign in again.
const proConnectSignInLife = 4 * time.Hour

// SignInLife returns how long a user stays signed in.
func (c *Config) SignInLife() time.Duration {
	o := c.Meetings.OIDC
	if o.Profile == ProConnect && c.origin["meetings.oidc.session_s"] == "" && o.SessionS == defaultMeetings.OIDC.SessionS {
		return proConnectSignInLife
	}
	return time.Duration(o.SessionS) * time.Second
}

var signInFields = []Field{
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
		Doc: "Seconds for which a user stays signed in. Unless it is set, the profile proconnect uses 14400.",
	},
	{
		Key: "meetings.oidc.creator_domains", Example: "[example.org]", ptr: func(c *Config) any { return &c.Meetings.OIDC.CreatorDomains },
		Doc: "Users with a verified email address in one of these domains can create meetings. \"*\"\nallows every signed-in user.",
	},
	{
		Key: "meetings.oidc.creator_claims", Example: "[groups=staff]", ptr: func(c *Config) any { return &c.Meetings.OIDC.CreatorClaims },
		Doc: "Users with one of these claims, written as claim=value, can also create meetings.",
	},
	{
		Key: "meetings.oidc.trust_email", Example: "true", ptr: func(c *Config) any { return &c.Meetings.OIDC.TrustEmail },
		Doc: "Count every address as verified. Set it only if users can neither register themselves nor\nchange their address at the provider.",
	},
	{
		Key: "meetings.oidc.allowed_domains", Example: "[example.org, partner.example]", ptr: func(c *Config) any { return &c.Meetings.OIDC.AllowedDomains },
		Doc: "Only users in these domains, or with one of allowed_claims, can sign in. If both are empty,\nevery user of the provider can.",
	},
	{
		Key: "meetings.oidc.allowed_claims", Example: "[groups=staff]", ptr: func(c *Config) any { return &c.Meetings.OIDC.AllowedClaims },
		Doc: "See allowed_domains.",
	},
	{
		Key: "meetings.oidc.member_domains", Example: "[example.org]", ptr: func(c *Config) any { return &c.Meetings.OIDC.MemberDomains },
		Doc: "Users in these domains, or with one of member_claims, are colleagues. Others are shown as\nexternal. If both are empty, the colleagues are those who can create meetings.",
	},
	{
		Key: "meetings.oidc.member_claims", Example: "[groups=staff]", ptr: func(c *Config) any { return &c.Meetings.OIDC.MemberClaims },
		Doc: "See member_domains.",
	},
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
	v.claimRules("meetings.oidc.creator_claims", o.CreatorClaims)
	v.claimRules("meetings.oidc.allowed_claims", o.AllowedClaims)
	v.claimRules("meetings.oidc.member_claims", o.MemberClaims)
}

func (v *validation) claimRules(key string, rules []string) {
	for _, rule := range rules {
		if claim, value, _ := strings.Cut(rule, "="); claim == "" || value == "" {
			v.invalid(key, "%q must have the form claim=value", rule)
		}
	}
}
