package graphics

import (
	"slices"
	"strings"
	"testing"
)

func join(clusters [][]rune) string { return string(slices.Concat(clusters...)) }

func TestNamesAreOneShortLine(t *testing.T) {
	for name, want := range map[string]string{
		"Ann":                              "Ann",
		" a\n\tb\x00c\u2028d ":             "a b c d",
		"%{pts}:'\\":                       "%{pts}:'\\",
		"He\u0301le\u0300ne":               "Hélène",
		"a\xffb":                           "ab",
		"\u202eevil\u2067":                 "evil",
		"x" + strings.Repeat("\u0316", 25): "x" + strings.Repeat("\u0316", maxClusterLen-1),
		strings.Repeat("a", 1<<20):         strings.Repeat("a", maxNameSize-1) + "…",
		strings.Repeat("👩🏽\u200d💻", 100):   strings.Repeat("👩🏽\u200d💻", 16) + "…",
		strings.Repeat(" ", 2*maxNameSize): "",
	} {
		if got := join(graphemes(name)); got != want {
			t.Errorf("%.40q becomes %q, want %q", name, got, want)
		}
	}
}

func TestInitials(t *testing.T) {
	for name, want := range map[string]string{
		"ada": "A", "Ada King Lovelace": "AL", "e\u0301lodie çağlar": "ÉÇ", "Ada Lovelace (guest)": "AL", "(Ada)": "A", "Ada 2nd": "A",
		"дмитрий иванов": "ДИ", "王小明": "王", "محمد علي": "م", "किरण राव": "कि", "เกษม": "ก", "🎉 Ada": "A", "👩🏽\u200d💻🎉": "👩🏽\u200d💻",
		"+33 1 23": "", "": "",
	} {
		if got := join(initials(graphemes(name))); got != want {
			t.Errorf("%q has the initials %q, want %q", name, got, want)
		}
	}
}
