package sip

import (
	"strings"
	"testing"
)

func TestFindSDP(t *testing.T) {
	const (
		sdp      = "Content-Type: application/sdp\r\n\r\nv=0\r\ns=wanted"
		isup     = "Content-Type: application/isup;version=itu-t92+\r\nContent-Disposition: signal;handling=optional\r\n\r\n\x01\x00\x20\r\n\x0a\x00"
		wanted   = "v=0\r\ns=wanted"
		whole    = "the whole body"
		mixed    = "multipart/mixed;boundary=b"
		innerTop = "Content-Type: multipart/alternative; boundary=c\r\n\r\n"
	)
	parts := func(boundary string, parts ...string) string {
		return "--" + boundary + "\r\n" + strings.Join(parts, "\r\n--"+boundary+"\r\n") + "\r\n--" + boundary + "--\r\n"
	}
	for name, tc := range map[string]struct{ contentType, body, want string }{
		"plain":               {"Application/SDP; charset=utf-8", "\r\n" + wanted, whole},
		"no content type":     {"", wanted, whole},
		"empty":               {"application/sdp", "\r\n", ""},
		"another type":        {"application/isup", "\x01\x00", ""},
		"before ISUP":         {mixed, parts("b", sdp, isup), wanted},
		"after ISUP":          {`Multipart/Mixed ; Boundary="a b"`, "preamble\r\n" + parts("a b", isup, sdp), wanted},
		"unquoted boundary":   {"multipart/mixed;boundary=--=_a:1", parts("--=_a:1", sdp), wanted},
		"nested":              {mixed, parts("b", isup, innerTop+parts("c", sdp)), wanted},
		"no closing boundary": {mixed, "--b\r\n" + sdp, wanted},
		"early session":       {mixed, parts("b", "Content-Disposition: early-session\r\n"+sdp+" later", sdp), wanted},
		"only ISUP":           {mixed, parts("b", isup), ""},
		"wrong boundary":      {mixed, parts("c", sdp), whole},
		"no boundary":         {"multipart/mixed", parts("b", sdp), whole},
	} {
		if tc.want == whole {
			tc.want = tc.body
		}
		if got := findSDP(tc.contentType, []byte(tc.body), maxMultipartDepth); string(got) != tc.want || (got == nil) != (tc.want == "") {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}
