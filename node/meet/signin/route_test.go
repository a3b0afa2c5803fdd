package signin

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"maille/node/config"
)

type unreachable struct{}

func (unreachable) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("unreachable")
}

func TestOutboundProxy(t *testing.T) {
	t.Setenv("NO_PROXY", "intranet.example.org")
	for host, want := range map[string]bool{"id.example.org": true, "intranet.example.org": false} {
		p := newProvider(config.OIDC{Issuer: "https://" + host}, "", "http://proxy.example.org:3128", nil)
		if got := p.proxied != nil; got != want {
			t.Errorf("%s: uses the proxy: %t", host, got)
		}
	}
	for _, proxyWorks := range []bool{true, false} {
		run(t, config.OIDC{}, func(f *fixture) {
			for _, p := range []*provider{f.paris.provider, f.lyon.provider} {
				p.proxied = &http.Client{Transport: unreachable{}}
				if proxyWorks {
					p.proxied, p.direct = p.direct, p.proxied
				}
			}
			f.signedIn(f.signIn(), true)
			if problems := f.lyon.Problems(); (len(problems) == 0) != proxyWorks {
				f.Errorf("the proxy works: %t; problems: %v", proxyWorks, problems)
			}
		})
	}
}

func TestProviderRejectsPKCE(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		f.lands(f.request("GET", callbackPath+"?error=invalid_request&state="+f.begin("/next").Get("state")),
			"/next?signin_error=denied")
		if p := f.lyon.Problems(); len(p) != 1 || !strings.Contains(p[0].Next, "disable_pkce") {
			f.Errorf("problems: %v", p)
		}
		time.Sleep(time.Second)
		if f.signIn(); len(f.lyon.Problems()) != 0 {
			f.Error("the problem outlasts a successful sign-in")
		}
	})
}

func TestDetour(t *testing.T) {
	for request, want := range map[string]string{
		"https://visio/auth/signin?next=/m/x":                site + "/auth/signin?host=meet.example.org&next=%2Fm%2Fx",
		"https://upstream/auth/signin?host=meet.example.org": "",
		"https://meet.example.org:8443/auth/signin":          "",
		"http://127.0.0.1:7880/auth/signin":                  "",
	} {
		if got := detour(httptest.NewRequest("GET", request, nil), site); got != want {
			t.Errorf("%s: %q, want %q", request, got, want)
		}
	}
}
