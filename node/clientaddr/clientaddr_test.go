package clientaddr

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
)

func TestClient(t *testing.T) {
	proxies := netip.MustParsePrefix("10.0.0.0/8")
	for name, tt := range map[string]struct {
		peer      string
		forwarded []string
		want      string
	}{
		"direct":                {"192.0.2.1:5", nil, "192.0.2.1"},
		"untrusted peer":        {"192.0.2.1:5", []string{"203.0.113.9"}, "192.0.2.1"},
		"proxy":                 {"10.0.0.1:5", []string{"192.0.2.7"}, "192.0.2.7"},
		"proxy that appends":    {"10.0.0.1:5", []string{"203.0.113.9, 192.0.2.7"}, "192.0.2.7"},
		"two proxies":           {"10.0.0.1:5", []string{"203.0.113.9,192.0.2.7, 10.0.0.2"}, "192.0.2.7"},
		"several header lines":  {"10.0.0.1:5", []string{"203.0.113.9", "192.0.2.7", "10.0.0.2"}, "192.0.2.7"},
		"proxy without header":  {"10.0.0.1:5", nil, "10.0.0.1"},
		"client among proxies":  {"10.0.0.1:5", []string{"10.0.0.9"}, "10.0.0.9"},
		"invalid entry":         {"10.0.0.1:5", []string{"203.0.113.9, unknown"}, "10.0.0.1"},
		"empty entry":           {"10.0.0.1:5", []string{"203.0.113.9,"}, "10.0.0.1"},
		"ports and mapped IPv4": {"[::ffff:10.0.0.1]:5", []string{"[2001:db8::1]:443"}, "2001:db8::1"},
		"too many hops":         {"10.0.0.1:5", []string{"203.0.113.9" + strings.Repeat(",10.0.0.2", 1000)}, "10.0.0.2"},
		"no peer":               {"", []string{"203.0.113.9"}, ""},
	} {
		r := &http.Request{RemoteAddr: tt.peer, Header: http.Header{
			"X-Forwarded-For": tt.forwarded, "Cf-Connecting-Ip": {"203.0.113.9"}, "X-Real-Ip": {"203.0.113.9"},
		}}
		if got := Of(r).Client(proxies.Contains); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
