package httpclient

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestTunnelKeepsTheUpgradeHeader(t *testing.T) {
	t.Setenv("NO_PROXY", "none.test")
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Host != "speech.test:80" ||
			r.Header.Get("Proxy-Authorization") != "Basic YTpi" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		if inner, err := http.ReadRequest(bufio.NewReader(conn)); err == nil && inner.Header.Get("Upgrade") != "" {
			io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\n")
		}
	}))
	defer proxy.Close()
	dial := func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("tcp", proxy.Listener.Addr().String())
	}
	request, _ := http.NewRequest(http.MethodGet, "http://speech.test/", nil)
	request.Header.Set("Upgrade", "websocket")
	response, err := New(Options{
		Dial: dial, Proxy: Through("http://a:b@proxy.test"),
		NoKeepAlive: true,
	}.Tunnelled()).Do(request)
	if err != nil || response.StatusCode != http.StatusNoContent {
		t.Fatalf("%v, %v", response, err)
	}
	_ = response.Body.Close()
}
