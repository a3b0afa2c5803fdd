package httpclient

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRedirectsAndHeaderLimit(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := map[string]string{"/once": "/", "/twice": "/once", "/away": "http://other.test/"}[r.URL.Path]; to != "" {
			http.Redirect(w, r, to, http.StatusFound)
		} else if r.URL.Path == "/large" {
			w.Header().Set("Padding", strings.Repeat("x", defaultHeaderLimit))
		}
	}))
	defer server.Close()
	const failed = 0
	for _, tt := range []struct {
		Options
		path string
		want int
	}{
		{Options{}, "/once", http.StatusFound},
		{Options{Redirects: SameOrigin}, "/once", http.StatusOK},
		{Options{Redirects: SameOrigin}, "/twice", http.StatusFound},
		{Options{Redirects: SameOrigin}, "/away", http.StatusFound},
		{Options{Redirects: AnyOrigin}, "/away", http.StatusOK},
		{Options{}, "/large", failed},
		{Options{HeaderLimit: LenientHeaderLimit}, "/large", http.StatusOK},
	} {
		tt.NoKeepAlive = true
		tt.Dial = func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("tcp", server.Listener.Addr().String())
		}
		got := failed
		if response, err := New(tt.Options).Get("http://server.test" + tt.path); err == nil {
			got = response.StatusCode
			_ = response.Body.Close()
		}
		if got != tt.want {
			t.Errorf("%s with %+v: status %d, want %d", tt.path, tt.Options, got, tt.want)
		}
	}
}
