package config

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// Each file sets log_level to debug, among other settings. It must either apply, or be refused at the given line.
func TestNoSettingIsDropped(t *testing.T) {
	const last = "log_level: debug\n"
	sample := string(Sample())
	sampleLines := strings.Count(sample, "\n")
	edited := strings.Replace(sample, "log_level: info\n", last, 1)
	for name, tc := range map[string]struct {
		text string
		line int // 0 if the file is valid
		fix  string
	}{
		"sample":                       {text: edited},
		"sample from Windows":          {text: "\ufeff" + strings.ReplaceAll(edited, "\n", "\r\n")},
		"sample with a dotted key":     {text: edited + "ports.signal: 80\n"},
		"sample with a repeated key":   {sample + last, sampleLines + 1, "remove one of the two"},
		"carriage returns":             {text: "# node\rname: a\r" + last},
		"leading separator":            {text: "---\nname: a\n" + last + "...\n"},
		"directive":                    {text: "%YAML 1.2\n---\n" + last},
		"repeated section":             {text: "ports:\n  signal: 80\nports:\n  link: 81\n" + last},
		"comment for a value":          {text: "region: # not chosen yet\n" + last},
		"URL before its scheme":        {text: "outbound_proxy: https://a\nhttps:\n  port: 1\n" + last},
		"text that names a setting":    {text: "meetings:\n  brand:\n    name: \"ports: open\"\nports:\n  link: 1\n" + last},
		"keys named like settings":     {text: "keys:\n  admin: a\n  dev: b\n" + last},
		"second document":              {"name: a\n---\n" + last, 3, "put all settings in one document"},
		"after the document's end":     {"name: a\n...\n" + last, 3, "put all settings in one document"},
		"after an empty document":      {text: "name: a\n---\n---\n" + last},
		"after two ends":               {"name: a\n...\n...\n" + last, 4, "put all settings in one document"},
		"after a separator and an end": {"name: a\n---\n...\n" + last, 4, "put all settings in one document"},
		"after an end and a separator": {text: "...\n---\n" + last},
		"typo after an empty document": {"name: a\n---\n---\nregoin: lyon\n" + last, 4, `did you mean "region"`},
		"two files concatenated":       {"---\nname: a\n---\n---\nname: b\n" + last, 5, "remove one of the two"},
		"dedented remainder":           {"  name: a\n" + last, 2, "indent"},
		"dedented within a section":    {"ports:\n    signal: 80\n  link: 81\n" + last, 3, "indent"},
		"after braces":                 {"{name: a}\n" + last, 2, ""},
		"indented below a value":       {"name: a\n  " + last, 1, ""},
		"indented below a list":        {"seeds:\n  - a:1\n  " + last, 3, ""},
		"indented below the keys":      {"keys:\n  app: hunter2\n  " + last, 3, "remove the indentation"},
		"indented below a text":        {"outbound_proxy: |\n  http://a:hunter2@b\n  " + last, 3, "indentation"},
		"unclosed quotes":              {"name: \"a\n" + last + "region: b\"\n", 2, "quote"},
		"nested and dotted":            {"ports: {signal: 80}\nports.signal: 81\n" + last, 2, "remove one of the two"},
		"dotted before the sample":     {"ports.signal: 80\nports:\n  signal: 7880\n" + last, 3, "remove one of the two"},
		"colour":                       {"meetings:\n  brand:\n    color: #006a4e # green\r\n" + last, 3, "in quotes"},
		"secret":                       {"meetings:\n  oidc:\n    client_secret: #hunter2\n" + last, 3, "in quotes"},
		"secret in a list":             {"ice_servers:\n  - urls: [\"turn:a\"]\n    secret: #hunter2\n" + last, 3, "in quotes"},
	} {
		c, err := Parse("node.yaml", []byte(tc.text))
		switch e := firstError(err); {
		case tc.line == 0 && (err != nil || c.LogLevel != "debug"):
			t.Errorf("%s: log_level is %q; error: %v", name, c.LogLevel, err)
		case tc.line == 0:
		case e == nil:
			t.Errorf("%s: accepted, and log_level is %q", name, c.LogLevel)
		case e.Origin != fmt.Sprint("node.yaml:", tc.line) || !strings.Contains(e.Text, tc.fix) || strings.Contains(err.Error(), "hunter2"):
			t.Errorf("%s: got %v, want line %d and %q", name, err, tc.line, tc.fix)
		}
	}
}

func firstError(err error) *Error {
	e, _ := errors.AsType[*Error](err)
	return e
}

func TestNoPartOfAVariableIsDropped(t *testing.T) {
	for _, value := range []string{"a: b\n---\n---\nc: d", "a: b\n---\nc: d", "a: b\n...\n...\nc: d", "  a: b\nc: d", "{a: b}, {c: d}"} {
		c := Default()
		if err := c.SetEnv([]string{"MAILLE_KEYS=" + value}); err == nil && len(c.Keys) != 2 {
			t.Errorf("%q: accepted as %v", value, c.Keys)
		}
	}
}

// Whatever punctuation is inserted between two lines, and however they are indented, an accepted file keeps all settings.
func TestNoLayoutDropsASetting(t *testing.T) {
	noise := []string{"", "", "---\n", "...\n", "--- # a\n", "# a\n", "\n", "%YAML 1.2\n", "~\n", "{}\n", "[]\n", "|\n", "\t\n", "--- ", "... ", " ", "  ", "\t", "? ", "- ", "!a ", "\r", "\x1a"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		text := ""
		for _, line := range []string{"region: lyon\n", "ports:\n", "  signal: 80\n", "log_level: debug\n"} {
			for random.IntN(3) == 0 {
				text += noise[random.IntN(len(noise))]
			}
			text += line
		}
		c, err := Parse("node.yaml", []byte(text))
		if err == nil && (!strings.HasPrefix(c.Region, "lyon") || c.Ports.Signal != 80 || c.LogLevel != "debug") {
			t.Errorf("%q: accepted with region %q, port %d and log_level %q", text, c.Region, c.Ports.Signal, c.LogLevel)
		}
	}
}
