package config

import (
	"slices"
	"time"
)

// Accessibility is what the operator declares about the accessibility of the meeting service, as the French RGAA
// requires of public bodies.
type Accessibility struct {
	Status       string   `yaml:"status"` // NotCompliant, PartiallyCompliant or FullyCompliant
	Organisation string   `yaml:"organisation"`
	ContactURL   string   `yaml:"contact_url"`
	Date         string   `yaml:"date"`
	Audit        string   `yaml:"audit"`
	Barriers     []string `yaml:"barriers"`
	PlanURL      string   `yaml:"plan_url"`
}

// Values of Accessibility.Status. The empty string means NotCompliant.
const (
	NotCompliant       = "none"
	PartiallyCompliant = "partial"
	FullyCompliant     = "full"
)

var accessibilityFields = []Field{
	{
		Key: "meetings.accessibility.status", Example: "partial",
		ptr: func(c *Config) any { return &c.Meetings.Accessibility.Status },
		Doc: "Compliance that the pages state: none, partial or full. The RGAA requires none until an\n" +
			"audit has found otherwise.",
	},
	{
		Key: "meetings.accessibility.organisation", Example: "Example Town",
		ptr: func(c *Config) any { return &c.Meetings.Accessibility.Organisation },
		Doc: "Name of the body that publishes the statement.",
	},
	{
		Key: "meetings.accessibility.contact_url", Example: "mailto:accessibility@example.org",
		ptr: func(c *Config) any { return &c.Meetings.Accessibility.ContactURL },
		Doc: "Where users report a barrier. Empty means brand.help_url.",
	},
	{
		Key: "meetings.accessibility.date", Example: "2027-03-01",
		ptr: func(c *Config) any { return &c.Meetings.Accessibility.Date },
		Doc: "Date of the statement.",
	},
	{
		Key: "meetings.accessibility.audit", Example: "An audit by Example Ltd found 82% of the criteria met.",
		ptr: func(c *Config) any { return &c.Meetings.Accessibility.Audit },
		Doc: "Text about the audit: its author, result, pages, browsers and tools. It can have several\nlines.",
	},
	{
		Key: "meetings.accessibility.barriers", Example: "[Recordings have no audio description.]",
		ptr: func(c *Config) any { return &c.Meetings.Accessibility.Barriers },
		Doc: "Content that is not accessible, with any exemption and alternative.",
	},
	{
		Key: "meetings.accessibility.plan_url", Example: "https://example.org/accessibility-plan",
		ptr: func(c *Config) any { return &c.Meetings.Accessibility.PlanURL },
		Doc: "Link to your multi-year accessibility plan and its yearly action plan.",
	},
}

func (v *validation) accessibility(a Accessibility, ownStatement bool) {
	claimed := a.Status == PartiallyCompliant || a.Status == FullyCompliant
	switch {
	case !slices.Contains([]string{"", NotCompliant, PartiallyCompliant, FullyCompliant}, a.Status):
		v.invalid("meetings.accessibility.status", "%q must be none, partial or full", a.Status)
	case claimed && a.Audit == "" && !ownStatement:
		v.invalid("meetings.accessibility.status",
			"%q needs meetings.accessibility.audit, or a statement at meetings.brand.accessibility_url", a.Status)
	}
	v.date("meetings.accessibility.date", a.Date)
	v.link("meetings.accessibility.contact_url", a.ContactURL)
	v.link("meetings.accessibility.plan_url", a.PlanURL)
}

// date accepts an empty value.
func (v *validation) date(key, value string) {
	if _, err := time.Parse(time.DateOnly, value); value != "" && err != nil {
		v.invalid(key, "%q must have the form YYYY-MM-DD", value)
	}
}
