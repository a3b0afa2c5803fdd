package config

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Brand adapts the pages of the meeting service to an organisation.
type Brand struct {
	Name             string   `yaml:"name"`
	Logo             string   `yaml:"logo"`
	Color            string   `yaml:"color"`
	Backgrounds      []string `yaml:"backgrounds"`
	HelpURL          string   `yaml:"help_url"`
	LegalURL         string   `yaml:"legal_url"`
	PrivacyURL       string   `yaml:"privacy_url"`
	AccessibilityURL string   `yaml:"accessibility_url"`
}

var brandFields = []Field{
	{
		Key: "meetings.brand.name", Example: "Town Meet", ptr: func(c *Config) any { return &c.Meetings.Brand.Name },
		Doc: "Name of the service, in the header and the browser's tab.",
	},
	{
		Key: "meetings.brand.logo", Example: "/etc/maille/logo.svg", ptr: func(c *Config) any { return &c.Meetings.Brand.Logo },
		Doc: "SVG, PNG, JPEG or WebP file for the header and the tab. Every node needs a copy.",
	},
	{
		Key: "meetings.brand.color", Example: `"#006a4e"`, ptr: func(c *Config) any { return &c.Meetings.Brand.Color },
		Doc: "Colour of buttons and links, in quotes. It is darkened or lightened until text is readable.",
	},
	{
		Key: "meetings.brand.backgrounds", Example: "[/etc/maille/Library.jpg]",
		ptr: func(c *Config) any { return &c.Meetings.Brand.Backgrounds },
		Doc: "Up to 12 JPEG, PNG or WebP files of at most 5 MB, offered as virtual backgrounds under\n" +
			"their file names. Every node needs a copy.",
	},
	{
		Key: "meetings.brand.help_url", Example: "mailto:help@example.org", ptr: func(c *Config) any { return &c.Meetings.Brand.HelpURL },
		Doc: "Link to your help desk.",
	},
	{
		Key: "meetings.brand.legal_url", Example: "https://example.org/legal", ptr: func(c *Config) any { return &c.Meetings.Brand.LegalURL },
		Doc: "Link to your legal notice.",
	},
	{
		Key: "meetings.brand.privacy_url", Example: "https://example.org/privacy", ptr: func(c *Config) any { return &c.Meetings.Brand.PrivacyURL },
		Doc: "Link to your privacy notice.",
	},
	{
		Key: "meetings.brand.accessibility_url", Example: "https://example.org/accessibility", ptr: func(c *Config) any { return &c.Meetings.Brand.AccessibilityURL },
		Doc: "Link to your own accessibility statement, which replaces the built-in one.",
	},
}

// Links returns the URLs that are set, each after the start of its key.
func (b Brand) Links() (links [][2]string) {
	for _, link := range [][2]string{{"help", b.HelpURL}, {"legal", b.LegalURL}, {"privacy", b.PrivacyURL}, {"accessibility", b.AccessibilityURL}} {
		if link[1] != "" {
			links = append(links, link)
		}
	}
	return links
}

// maxBackgrounds keeps the page's list short, which loads all of them.
const maxBackgrounds = 12

var (
	hexColor   = regexp.MustCompile(`^#[0-9a-fA-F]{6}$`)
	imageFile  = regexp.MustCompile(`(?i)\.(svg|png|jpe?g|webp)$`)
	rasterFile = regexp.MustCompile(`(?i)\.(png|jpe?g|webp)$`)
)

func (v *validation) brand(b Brand) {
	if b.Color != "" && !hexColor.MatchString(b.Color) {
		v.invalid("meetings.brand.color", `%q must have the form "#RRGGBB"`, b.Color)
	}
	if b.Logo != "" && (!imageFile.MatchString(b.Logo) || strings.Contains(b.Logo, "://")) {
		v.invalid("meetings.brand.logo", "must be the path of a .svg, .png, .jpg or .webp file")
	}
	if len(b.Backgrounds) > maxBackgrounds {
		v.invalid("meetings.brand.backgrounds",
			"must list at most %d files, not %d", maxBackgrounds, len(b.Backgrounds))
	}
	for i, file := range b.Backgrounds {
		if !rasterFile.MatchString(file) || strings.Contains(file, "://") {
			v.invalid("meetings.brand.backgrounds", "entry %d must be the path of a .png, .jpg or .webp file", i+1)
		}
	}
	for _, link := range b.Links() {
		v.link("meetings.brand."+link[0]+"_url", link[1])
	}
}

// link accepts an empty value, or a URL that a page can safely link to.
func (v *validation) link(key, value string) {
	u, err := url.Parse(value)
	if value != "" && (err != nil || !slices.Contains([]string{"https", "http", "mailto", "tel"}, u.Scheme)) {
		v.invalid(key, "must start with https://, http://, mailto: or tel:")
	}
}
