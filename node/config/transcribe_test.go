package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestModelServerURLFor(t *testing.T) {
	regions := map[string]string{"lyon": "L", "paris": "P"}
	for _, c := range []struct{ fallback, region, allowed, want string }{
		{"U", "paris", "", "P"},
		{"U", "brest", "", "U"},
		{"", "brest", "", "L"},
		{"U", "paris", "lyon paris", "P"},
		{"U", "brest", "brest paris", "P"},
		{"U", "brest", "brest", ""},
		{"U", "paris", "brest", ""},
	} {
		if got := (ModelServer{URL: c.fallback, Regions: regions}).URLFor(c.region, strings.Fields(c.allowed)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestTranscribeValidation(t *testing.T) {
	for text, want := range map[string]string{
		`url: "ws://speech:8080"`:                            "<nil>",
		`regions: {paris: "https://a/v1"}`:                   "<nil>",
		`url: "speech:8080"`:                                 "transcribe.url needs a URL",
		`url: "http://ann:hunter2@speech"`:                   "without credentials",
		`regions: {Paris: "http://a"}`:                       `region "Paris"`,
		`language: French`:                                   "not a language code",
		`minutes: {url: "http://chat/v1"}`:                   "<nil>", // the speech engine may be installed
		"vocabulary: [" + strings.Repeat("word, ", 99) + "]": "room for 400",
		`minutes: {context_tokens: 512}`:                     "at least 2048",
	} {
		c, err := Parse("node.yaml", []byte("transcribe:\n  "+text))
		v := validation{c: c}
		v.transcribe()
		if got := fmt.Sprint(errors.Join(append(v.errs, err)...)); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
