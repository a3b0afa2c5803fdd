package config

import (
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// SecurityTxt is the content of /.well-known/security.txt (RFC 9116). The file is served if it has a contact.
type SecurityTxt struct {
	Contacts      []string `yaml:"contacts"`
	Expires       string   `yaml:"expires"`
	Languages     []string `yaml:"languages"`
	PolicyURL     string   `yaml:"policy_url"`
	EncryptionURL string   `yaml:"encryption_url"`
}

var securityTxtFields = []Field{
	{
		Key: "meetings.security_txt.contacts", Example: `["mailto:security@example.org"]`,
		ptr: func(c *Config) any { return &c.Meetings.SecurityTxt.Contacts },
		Doc: "Where to report a vulnerability, as mailto:, tel: or https:// URLs. Empty means that\n" +
			"/.well-known/security.txt is not served.",
	},
	{
		Key: "meetings.security_txt.expires", Example: "2028-01-01",
		ptr: func(c *Config) any { return &c.Meetings.SecurityTxt.Expires },
		Doc: "Date from which the file is stale, preferably within a year. It is required. maille status\n" +
			"warns 30 days before.",
	},
	{
		Key: "meetings.security_txt.languages", Example: "[fr, en]",
		ptr: func(c *Config) any { return &c.Meetings.SecurityTxt.Languages },
		Doc: "Languages in which you accept reports.",
	},
	{
		Key: "meetings.security_txt.policy_url", Example: "https://example.org/disclosure",
		ptr: func(c *Config) any { return &c.Meetings.SecurityTxt.PolicyURL },
		Doc: "Link to your disclosure policy.",
	},
	{
		Key: "meetings.security_txt.encryption_url", Example: "https://example.org/key.asc",
		ptr: func(c *Config) any { return &c.Meetings.SecurityTxt.EncryptionURL },
		Doc: "Link to the key with which to encrypt a report.",
	},
}

func (v *validation) securityTxt(s SecurityTxt) {
	const section = "meetings.security_txt."
	if (len(s.Contacts) == 0) != (s.Expires == "") {
		v.invalid(section+"contacts", "and meetings.security_txt.expires must be set together")
	}
	v.date(section+"expires", s.Expires)
	for _, contact := range s.Contacts {
		if !isURI(contact, "mailto", "tel", "https") {
			v.invalid(section+"contacts", "%q must start with mailto:, tel: or https://, and have no spaces", contact)
		}
	}
	for _, language := range s.Languages {
		if !languageTag.MatchString(language) {
			v.invalid(section+"languages", "%q must be a language tag, such as fr", language)
		}
	}
	for _, link := range [][2]string{{"policy_url", s.PolicyURL}, {"encryption_url", s.EncryptionURL}} {
		if link[1] != "" && !isURI(link[1], "https") {
			v.invalid(section+link[0], "must start with https://, and have no spaces")
		}
	}
}

func isURI(text string, schemes ...string) bool {
	u, err := url.Parse(text)
	return err == nil && slices.Contains(schemes, u.Scheme) && u.Host+u.Opaque != "" &&
		!strings.ContainsFunc(text, unicode.IsSpace)
}
