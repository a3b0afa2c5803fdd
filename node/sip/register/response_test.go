package register

import (
	"strings"
	"testing"
	"time"

	"github.com/emiago/sipgo/sip"
)

var ours = sip.Uri{Scheme: "sip", User: "901", Host: "192.0.2.1", Port: 5060, UriParams: sip.HeaderParams{{K: lineParameter, V: "a1"}}}

func parse(status, headers string) (*sip.Response, bool) {
	text := "SIP/2.0 " + status + "\r\n" + strings.ReplaceAll(headers, "\n", "\r\n") + "\r\nContent-Length: 0\r\n\r\n"
	m, err := sip.ParseMessage([]byte(text))
	res, ok := m.(*sip.Response)
	return res, ok && err == nil
}

func TestGrantedExpiry(t *testing.T) {
	for headers, want := range map[string]time.Duration{
		"Server: silent":    300,
		"Expires: 90":       90,
		"Expires: soon":     300,
		"Expires: 40000000": 86400,
		"Expires: 90\nContact: <sip:901@192.0.2.1:5060;line=a1>;expires=60":                                60,
		"Expires: 90\nContact: <sip:901@192.0.2.2:5060;line=b2>;expires=7, <sip:901@x>;expires=8":          90,
		"Contact: <sip:901@192.0.2.1:4000;line=a1>;expires=7, <sip:901@192.0.2.1:5060;line=a1>;expires=60": 60,
		"Contact: <sip:901@192.0.2.2:5060>;expires=7\nContact: <sip:901@192.0.2.1:5060>;expires=60":        60,
		"Contact: <sip:901@192.0.2.2:5060>;expires=7, <sip:901@sbc;line=a1>;expires=60":                    60,
		"m: <sip:rewritten@sbc>;expires=60":                                                                60,
	} {
		res, _ := parse("200 OK", headers)
		if got := grantedExpiry(res, ours, 300*time.Second); got != want*time.Second {
			t.Errorf("%q: %v, want %d s", headers, got, want)
		}
	}
}

func TestPublicAddress(t *testing.T) {
	const none = "invalid AddrPort"
	for parameters, want := range map[string]string{
		";rport=4000;received=203.0.113.7": "203.0.113.7:4000",
		";rport=4000;received=2001:db8::1": "[2001:db8::1]:4000",
		";rport=4000":                      "192.0.2.1:4000",
		";rport;received=203.0.113.7":      none,
		";rport=70000":                     none,
		";rport=4000;received=a.example":   none,
	} {
		res, _ := parse("200 OK", "Via: SIP/2.0/UDP 192.0.2.1:5060;branch=z9hG4bK1"+parameters)
		if got := publicAddress(res).String(); got != want {
			t.Errorf("%s: %s, want %s", parameters, got, want)
		}
	}
}

func TestRetryDelay(t *testing.T) {
	for _, tt := range []struct {
		status, headers string
		earlier         int
		want            time.Duration
	}{
		{"503 Unavailable", "Server: s", 0, 5 * time.Second},
		{"503 Unavailable", "Server: s", 2, 20 * time.Second},
		{"503 Unavailable", "Server: s", 1000, 2 * time.Minute},
		{"503 Unavailable", "Retry-After: 600 (maintenance);duration=60", 0, 10 * time.Minute},
		{"503 Unavailable", "Retry-After: 999999", 0, time.Hour},
		{"403 Forbidden", "Retry-After: 1", 0, 5 * time.Minute},
		{"407 Proxy Authentication Required", "Server: s", 1000, time.Hour},
	} {
		res, _ := parse(tt.status, tt.headers)
		if got := failureOf(res).retryDelay(tt.earlier); got != tt.want {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}

// No response makes the client send in a tight loop, or wait for ever.
func FuzzResponse(f *testing.F) {
	f.Add("Via: SIP/2.0/UDP h;rport=1;received=::1\nContact: *\nExpires: -1\nRetry-After: 4294967296")
	f.Add("Contact: <sip:901@192.0.2.1:5060>;expires=1")
	f.Fuzz(func(t *testing.T, headers string) {
		res, ok := parse("500 Error", headers)
		if !ok {
			return
		}
		publicAddress(res)
		for _, delay := range []time.Duration{refreshDelay(grantedExpiry(res, ours, time.Minute)), failureOf(res).retryDelay(0)} {
			if delay < minRefreshInterval || delay > maxExpiry {
				t.Errorf("a delay of %v", delay)
			}
		}
	})
}
