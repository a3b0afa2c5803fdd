package pageserver

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/textproto"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/coder/websocket"
)

const (
	script   = "alert('from a node')"
	provider = "https://id.example.org"
	link     = "/m/0123abcdefghij-e2ee/abcdefghijklmnopqrstuvwxyz"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// start returns a page server whose first node is down, and whose second is the handler.
func start(t *testing.T, node http.HandlerFunc) *httptest.Server {
	down, up := httptest.NewServer(nil), httptest.NewServer(node)
	pages := New(Options{
		Nodes:     []*url.URL{must(url.Parse(down.URL)), must(url.Parse(up.URL))},
		Providers: []*url.URL{must(url.Parse(provider))}, Log: slog.New(slog.DiscardHandler),
	})
	server := httptest.NewServer(pages)
	down.Close()
	server.Client().CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	t.Cleanup(func() {
		server.Close()
		pages.Close()
		up.Close()
	})
	return server
}

func get(t *testing.T, server *httptest.Server, path string) (*http.Response, string) {
	trace := &httptrace.ClientTrace{Got1xxResponse: func(status int, _ textproto.MIMEHeader) error {
		t.Errorf("%s gets the node's response %d", path, status)
		return nil
	}}
	ctx := httptrace.WithClientTrace(t.Context(), trace)
	response := must(server.Client().Do(must(http.NewRequestWithContext(ctx, "GET", server.URL+path, nil))))
	defer response.Body.Close()
	return response, string(must(io.ReadAll(response.Body)))
}

func TestPageAndScriptsNeverComeFromANode(t *testing.T) {
	server := start(t, func(w http.ResponseWriter, r *http.Request) { t.Errorf("the node is asked for %s", r.URL) })
	_, page := get(t, server, link)
	bundles := regexp.MustCompile(`/assets/bundles/[\w.-]+`).FindAllString(page, -1)
	if !strings.Contains(strings.Join(bundles, " "), "/cipher") {
		t.Fatalf("the page names no worker among %q", bundles)
	}
	for _, path := range append(bundles, "/m/", "/m/guide", "/m/accessibility") {
		if response, _ := get(t, server, path); response.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", path, response.Status)
		}
	}
	for _, path := range []string{
		"/assets/bundles/service-AAAAAAAA.js", "/assets/libraries/other.js", "/sw.js", "/r/room", "/twirp/x",
	} {
		if response, _ := get(t, server, path); response.StatusCode != http.StatusNotFound {
			t.Errorf("%s: %s", path, response.Status)
		}
	}
}

func TestResponsesOfANodeAreOnlyData(t *testing.T) {
	dangerous := []string{
		"Service-Worker-Allowed", "Refresh", "Link", "Alt-Svc", "Clear-Site-Data", "Speculation-Rules",
	}
	server := start(t, func(w http.ResponseWriter, r *http.Request) {
		for _, name := range append(dangerous, "Content-Security-Policy", "X-Content-Type-Options") {
			w.Header().Set(name, "/")
		}
		w.WriteHeader(http.StatusEarlyHints)
		w.Header()["Content-Type"] = r.URL.Query()["type"]
		_, _ = io.WriteString(w, script)
	})
	const opaque = "application/octet-stream"
	for _, path := range []string{"/m/api/session", "/m/logo", "/auth/callback", "/rtc/validate", "/regions.json"} {
		for query, want := range map[string]string{
			"type=text/html": opaque, "type=text/javascript": opaque, "type=text/css": opaque, "": opaque,
			"type=application/json,text/html": opaque, "type=text/plain&type=text/html": "text/plain; charset=utf-8",
			"type=application/json": "application/json", "type=image/svg%2Bxml": "image/svg+xml",
		} {
			response, body := get(t, server, path+"?"+query)
			header := response.Header
			if got := strings.Join(header["Content-Type"], ","); got != want || body != script {
				t.Errorf("%s?%s has the type %q and the body %q", path, query, got, body)
			}
			if header.Get("X-Content-Type-Options") != "nosniff" || header.Get("Content-Security-Policy") != sandbox {
				t.Errorf("%s is not sandboxed: %v", path, header)
			}
			for _, name := range dangerous {
				if header.Get(name) != "" {
					t.Errorf("%s keeps %s", path, name)
				}
			}
		}
	}
}

func TestOnlySignInRedirects(t *testing.T) {
	server := start(t, func(w http.ResponseWriter, r *http.Request) {
		target := r.URL.Query().Get("to")
		if r.URL.Path == signOutPath {
			_, _ = fmt.Fprintf(w, `{"redirect": "https://copy.example/", "REDIRECT": %q}`, target)
			return
		}
		w.Header().Set("Location", target)
		w.WriteHeader(http.StatusSeeOther)
	})
	authorize := provider + "/authorize?redirect_uri=" + url.QueryEscape(server.URL+"/auth/callback")
	redirects := func(path, target string) bool {
		response, _ := get(t, server, path+"?to="+url.QueryEscape(target))
		return response.Header.Get("Location") != ""
	}
	for target, want := range map[string]bool{
		link: true, "/m/?signin_error=denied": true, authorize: true, provider + "/authorize": false,
		authorize + "&redirect_uri=https://copy.example/": false, authorize + "&request_uri=x": false,
		provider + "/logout?post_logout_redirect_uri=https://copy.example/": false,
		"https://copy.example/m/": false, "//copy.example": false, `/\copy.example`: false, "/m/\t/": false,
		provider + ".copy.example/": false, provider + "@copy.example/": false, "/m/../assets/x": false,
	} {
		if got := redirects("/auth/signin", target); got != want {
			t.Errorf("sign-in redirects to %q: %v", target, got)
		}
		response, body := get(t, server, signOutPath+"?to="+url.QueryEscape(target))
		if (response.StatusCode == http.StatusOK) != want || strings.Contains(body, "copy.example") {
			t.Errorf("sign-out to %q gives %s: %s", target, response.Status, body)
		}
		if redirects("/m/logo", target) {
			t.Errorf("the logo redirects to %q", target)
		}
	}
}

func TestSignallingAndCookiesPass(t *testing.T) {
	server := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Set-Cookie", "host="+r.Host)
		if r.URL.Path == "/rtc" {
			socket := must(websocket.Accept(w, r, nil))
			_ = socket.Write(r.Context(), websocket.MessageText, []byte("joined"))
			_ = socket.Close(websocket.StatusNormalClosure, "")
		}
	})
	if response, _ := get(t, server, "/m/api/session"); response.Header.Get("Set-Cookie") != "host="+server.URL[7:] {
		t.Errorf("the cookie is %q", response.Header.Get("Set-Cookie"))
	}
	socket, _, err := websocket.Dial(t.Context(), server.URL+"/rtc", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = socket.CloseNow() }()
	if _, text, err := socket.Read(t.Context()); string(text) != "joined" {
		t.Errorf("the socket gives %q, %v", text, err)
	}
}
