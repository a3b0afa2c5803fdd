package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestUsageValidation(t *testing.T) {
	var many []string
	for i := range MaxUsageLabels + 1 {
		many = append(many, fmt.Sprintf("l%d: []", i))
	}
	for text, want := range map[string]string{
		"{attribute: org, values: {justice: []}, networks: {justice: [10.0.0.0/8]}}": "",
		"{networks: {culture.gouv.fr: [10.0.0.0/8]}}":                                "",
		"{attribute: org}":                                             "has no labels",
		"{values: {justice: []}}":                                      "needs usage.attribute",
		"{networks: {other: [10.0.0.0/8]}}":                            "is reserved",
		`{networks: {"=1+1": [10.0.0.0/8]}}`:                           "must start with a letter",
		`{networks: {"a,b": [10.0.0.0/8]}}`:                            "must start with a letter",
		"{networks: {a: [10.0.0.0/8], b: [10.0.0.0/8]}}":               "to both a and b",
		"{attribute: org, values: {" + strings.Join(many, ", ") + "}}": "name 101 labels",
	} {
		c, err := Parse("node.yaml", []byte("usage: "+text))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Validate().Error(); strings.Contains(got, "usage.") != (want != "") || !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", text, got, want)
		}
	}
}

func TestLabelOfValue(t *testing.T) {
	u := Usage{Values: ValuePatterns{"state": {"*.gouv.fr"}, "justice": {"justice.gouv.fr", "*.justice.gouv.fr"}}}
	for value, want := range map[string]string{
		"justice": "justice", "justice.gouv.fr": "justice", "dap.justice.gouv.fr": "justice", "culture.gouv.fr": "state",
		"example.org": "", OtherLabel: "", "": "",
	} {
		if got := u.LabelOfValue(value); got != want {
			t.Errorf("%q selects %q, want %q", value, got, want)
		}
	}
}
