package config

import (
	"maps"
	"net/netip"
	"regexp"
	"slices"
)

// Usage configures the usage label, which divides the usage report, its metrics and the session history by organisation.
// Only the labels that it names exist, so no token can add one.
type Usage struct {
	Attribute   string        `yaml:"attribute"`
	Values      ValuePatterns `yaml:"values"`
	Networks    Networks      `yaml:"networks"`
	IgnoreRooms []string      `yaml:"ignore_rooms"`
}

// ValuePatterns maps labels to patterns for the values of an attribute. In a pattern, * matches any text.
type ValuePatterns map[string][]string

const (
	// OtherLabel is the label of a session that matches no other.
	OtherLabel = "other"
	// MaxUsageLabels keeps a node's usage metrics below a thousand series.
	MaxUsageLabels = 100
)

// usageLabel starts with a letter, so that a spreadsheet reads it neither as a formula nor as a number. It needs no quotes
// in CSV.
var usageLabel = regexp.MustCompile(`^[a-z][a-z0-9._-]{0,62}$`)

// ValidUsageLabel reports whether a label can be configured, or is OtherLabel.
func ValidUsageLabel(label string) bool { return usageLabel.MatchString(label) }

var usageFields = []Field{
	{
		Key: "usage.attribute", Example: "organisation", ptr: func(c *Config) any { return &c.Usage.Attribute },
		Doc: "Attribute of the access token that selects a participant's label from usage.values.",
	},
	{
		Key: "usage.values", Example: "values:\n  justice: [justice.gouv.fr, \"*.justice.gouv.fr\"]", ptr: func(c *Config) any { return &c.Usage.Values },
		Doc: "Labels, each with the values of usage.attribute that select it besides its own name. *\nmatches any text, and the longest pattern wins.",
	},
	{
		Key: "usage.networks", Example: "networks:\n  culture: [192.0.2.0/24, 2001:db8:1::/48]", ptr: func(c *Config) any { return &c.Usage.Networks },
		Doc: "Labels, each with its client networks, for participants whose token selects no label. The\nlongest prefix wins. Behind a proxy, set trusted_proxies.",
	},
	{
		Key: "usage.ignore_rooms", Example: `["connection-test-*"]`, ptr: func(c *Config) any { return &c.Usage.IgnoreRooms },
		Doc: "Rooms that the usage report and its metrics leave out. * matches any text.",
	},
}

// Labelled reports whether sessions get labels.
func (u Usage) Labelled() bool { return len(u.Values)+len(u.Networks) > 0 }

// Labels returns the configured labels in order, without OtherLabel.
func (u Usage) Labels() []string {
	labels := slices.AppendSeq(slices.Collect(maps.Keys(u.Values)), maps.Keys(u.Networks))
	slices.Sort(labels)
	return slices.Compact(labels)
}

// Has reports whether a session can have a label.
func (u Usage) Has(label string) bool {
	_, byValue := u.Values[label]
	_, byNetwork := u.Networks[label]
	return byValue || byNetwork || label == OtherLabel && u.Labelled()
}

// LabelOfValue returns the label that a value of the attribute selects, or "".
func (u Usage) LabelOfValue(value string) (best string) {
	if value == "" || value != OtherLabel && u.Has(value) {
		return value
	}
	length := 0
	for label, patterns := range u.Values {
		for _, p := range patterns {
			if (len(p) > length || len(p) == length && label < best) && matches(p, value) {
				best, length = label, len(p)
			}
		}
	}
	return best
}

// Ignores reports whether a room is left out of the usage report.
func (u Usage) Ignores(room string) bool { return matchesAny(u.IgnoreRooms, room) }

func (v *validation) usage() {
	u := v.c.Usage
	labels := u.Labels()
	if len(labels) > MaxUsageLabels {
		v.invalid("usage.values", "and usage.networks name %d labels; the limit is %d", len(labels), MaxUsageLabels)
	}
	if u.Attribute != "" && len(labels) == 0 {
		v.invalid("usage.attribute", "has no labels to select from; list them in usage.values")
	}
	if u.Attribute == "" && len(u.Values) > 0 {
		v.invalid("usage.values", "needs usage.attribute, the name of the attribute that has these values")
	}
	owner := make(map[netip.Prefix]string)
	for _, label := range labels {
		key := "usage.networks"
		if _, ok := u.Values[label]; ok {
			key = "usage.values"
		}
		if label == OtherLabel {
			v.invalid(key, "contains the label %q, which is reserved for participants without one", label)
		} else if !ValidUsageLabel(label) {
			v.invalid(key, "contains the label %q, which must start with a letter and have at most 63 lower-case letters, digits, dots, hyphens and underscores", label)
		}
		for _, n := range u.Networks[label] {
			if other, taken := owner[n]; taken && other != label {
				v.invalid("usage.networks", "assigns %s to both %s and %s", n, other, label)
			}
			owner[n] = label
		}
	}
}
