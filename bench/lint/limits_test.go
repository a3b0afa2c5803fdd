package lint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLimitsPage(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(root(t), name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	const path = "docs/limits.md"
	report(t, Limits(Source{Path: path, Text: read(path)}, read("docs/config.md"), tree(t)), nil)
}

func TestLimitsDetectsMistakes(t *testing.T) {
	files := []Source{
		{Path: "node/b/b.go", Text: "package b\nconst Size = 3 << 19"},
		{Path: "node/a/a_test.go", Text: "package a\nconst inTest = 1"},
		{Path: "node/a/a.go", Text: `package a
import "maille/node/b"
const (
	size, window = 2 * b.Size, int64(time.Minute)
	half, share  = 2001 / 2, 1.0 / 5
	prefix       = "a/"
)
var variable = 1
var kind = store.Kind{Prefix: prefix, MaxEntries: half, MaxBytes: 8 << 20}
func rates() [2]int { return [2]int{300, 1 << 20} }`},
	}
	const (
		config = "| `drain_s` | integer |"
		quota  = "| `a` " + `| 1,000 entries, 8 MiB | x <!-- node/a: Kind["a/"].MaxEntries, Kind["a/"].MaxBytes --> |`
	)
	check := func(rows ...string) []string {
		return Limits(Source{Path: "p.md", Text: strings.Join(rows, "\n")}, config, files)
	}
	expect(t, check("| Limit | Value | Beyond the limit |", "|---|---|---|", quota,
		"| Units | 3 MiB in 1 min, 20%, 1.5 MiB | 429 <!-- node/a: size, window, share; node/b: Size --> |",
		"| Unnamed | 300 messages, 1,024 KiB | x <!-- node/a: rates[0], rates[1] --> |",
		"| Key | `drain_s` | x |"))
	expect(t, check(), "the table `a` of node/a")
	expect(t, check(strings.Replace(quota, "8 MiB", "9 MiB", 1)), "the page says 9 MiB")
	for row, want := range map[string]string{
		"| L | 4 MiB | x <!-- node/a: size --> |":        "the page says 4 MiB, but size in node/a is 3145728",
		"| L | 1 s | x <!-- node/a: window --> |":        "the page says 1 s",
		"| L | 200 | x <!-- node/a: rates[0] --> |":      "the page says 200",
		"| L | 1 | x <!-- node/a: prefix --> |":          "the page says 1",
		"| L | 1 | x <!-- node/a: gone --> |":            "node/a has no constant gone",
		"| L | 1 | x <!-- node/a: variable --> |":        "no constant variable",
		"| L | 1 | x <!-- node/a: inTest --> |":          "no constant inTest",
		"| L | 1 | x <!-- node/a: rates[2] --> |":        "no constant rates[2]",
		"| L | 1 | x <!-- node/moved: size --> |":        "node/moved has no constant size",
		`| L | 1 | x <!-- node/a: Kind["b/"].Life --> |`: `no constant Kind["b/"].Life`,
		"| L | 3 MiB, 5 s | x <!-- node/a: size --> |":   "2 numbers, but the comment has 1",
		"| L | 7 | x |":                               "1 numbers, but the comment has 0",
		"| L | `drain_seconds` | x |":                 "not a configuration key",
		"| L | 3 MiB | x | y <!-- node/a: size --> |": "three cells",
	} {
		expect(t, check(quota, row), want)
	}
}
