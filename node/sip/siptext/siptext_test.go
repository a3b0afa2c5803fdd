package siptext

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/emiago/sipgo/sip"
)

func FuzzTextStaysText(f *testing.F) {
	for _, s := range []string{"+33 1", "Ren\xe9 \x81\x85", "a\r\nRoute: <sip:b>", `a" <sip:b@c>;tag=\`, "a@b?c=d>", "\x00\u0085\t"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if text := Excerpt(s, 5); !utf8.ValidString(text) || HasControl(text) || len(text) > 5 {
			t.Errorf("Excerpt returned %q", text)
		}
		if text := Decode(s); !utf8.ValidString(text) || HasControl(text) || utf8.ValidString(s) && !HasControl(s) && text != s {
			t.Errorf("Decode returned %q", text)
		}
		var uri sip.Uri
		if err := sip.ParseUri("sip:1"+EscapeUser(s)+"@host", &uri); err != nil || uri.Host != "host" || HasControl(uri.User) {
			t.Errorf("the user %q gives the URI %+v: %v", EscapeUser(s), uri, err)
		}
		if rest := strings.NewReplacer(`\\`, "", `\"`, "").Replace(EscapeQuoted(s)); strings.ContainsAny(rest, "\"\\\r\n") {
			t.Errorf("EscapeQuoted returned %q", EscapeQuoted(s))
		}
	})
}
