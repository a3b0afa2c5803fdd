package document

import "testing"

func TestLine(t *testing.T) {
	for s, want := range map[string]string{" a\r\n\u2028b ": "a b", "a\x1b\xff\u202eb": "ab", "ééé": "éé", "abcd e": "abcd"} {
		if got := Line(s, 5); got != want {
			t.Errorf("%q: got %q, want %q", s, got, want)
		}
	}
}

func TestMarkdown(t *testing.T) {
	for s, want := range map[string]string{
		"C'est-à-dire 3.5 (ou 4) !":  "C'est-à-dire 3.5 (ou 4) !",
		"\n---":                      `\---`,
		"12. *a* `b` &lt; \\<i>":     "12\\. \\*a\\* \\`b\\` \\&lt; \\\\\\<i\\>",
		"[a](http://b.test) www.c.d": `\[a\](http:\//b.test) www\.c.d`,
	} {
		if got := EscapeMarkdown(s); got != want {
			t.Errorf("%q: got %q, want %q", s, got, want)
		}
	}
}
