package config

import (
	"strings"
	"testing"
)

func TestBooleanSpellings(t *testing.T) {
	for text, want := range map[string]bool{"False": false, "FALSE": false, "True": true} {
		c := parseRunning(t, "room: {auto_create: "+text+", remote_unmute: "+text+"}")
		if c.Room.AutoCreate.Off == want || c.Room.RemoteUnmute != want {
			t.Errorf("%s: %+v", text, c.Room)
		}
	}
}

func TestSectionAppendedToTheSample(t *testing.T) {
	c, err := Parse("node.yaml", append(Sample(), "https: {domain: meet.example.org}\n"...))
	if err != nil || c.HTTPS.Domain != "meet.example.org" {
		t.Errorf("domain %q, error %v", c.HTTPS.Domain, err)
	}
}

func TestEditingMistakesAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"name: a\nregion:\u00a0paris\ndev: true":    "node.yaml:2: column 8 is a no-break space",
		"https:\n\u00a0\u00a0domain: a.example":     "node.yaml:2: column 1 is a no-break space",
		"keys:\n  a:\u202fhidden":                   "node.yaml:2: column 5 is a narrow no-break space",
		"keys: {a: \"x\u00a0y\"}\nnam: a":           `node.yaml:2: unknown key "nam"`,
		"https: {port: 1}\nhttps: {port: 2}":        "node.yaml:2: https.port is already set in line 1",
		"keys:\n  a: hidden\n  a: hidden":           "node.yaml:3: keys contains this key twice",
		"scopes: [{name: a, keys: [a], keys: [b]}]": "node.yaml:1: scopes contains this key twice",
	} {
		if _, err := Parse("node.yaml", []byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestSettingsAfterEmptyDocumentsApply(t *testing.T) {
	for _, start := range []string{"---\n---\n", "name: a\n---\n---\n", "---\r\n# generated\r\n---\r\n", "---\n\n---\n---\n"} {
		if c, err := Parse("node.yaml", []byte(start+"region: lyon\n---\n---\n")); err != nil || c.Region != "lyon" {
			t.Errorf("%q: region %q, error %v", start, c.Region, err)
		}
	}
}

func TestDottedAndNestedKey(t *testing.T) {
	for _, text := range []string{"https: {port: 443}\nhttps.port: 2", "https.port: 2\nhttps: {port: 2}"} {
		c, err := Parse("node.yaml", []byte(text))
		warnings := strings.Join(c.Warnings(), "\n")
		if err != nil || c.HTTPS.Port != 2 || !strings.Contains(warnings, "node.yaml:2: https.port replaces the value from node.yaml:1") {
			t.Errorf("%q: port %d, error %v, warnings %q", text, c.HTTPS.Port, err, warnings)
		}
	}
}
