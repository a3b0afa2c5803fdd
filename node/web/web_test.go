package web

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var regions = []Region{
	{"paris", "paris-1", "https://paris.example"},
	{"lyon", "lyon-1", "http://127.0.0.1:7890"},
	{"evil", "evil-1", "https://x; script-src *"},
	{"odd", "odd-1", "ftp://files.example"},
}

func get(t *testing.T, o Options, method, path string, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest(method, path, nil)
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	Handler(o).ServeHTTP(w, r)
	return w
}

func TestRootIsHealthAndPage(t *testing.T) {
	for _, test := range []struct {
		method, accept, kind, holds string
	}{
		{"GET", "*/*", "text/plain", "OK"},
		{"HEAD", "", "text/plain", ""},
		{"GET", "text/html,application/xhtml+xml,*/*;q=0.8", "text/html", "<!doctype html>"},
		{"HEAD", "text/html", "text/html", ""},
	} {
		w := get(t, Options{}, test.method, "/", "Accept", test.accept)
		if w.Code != 200 || !strings.HasPrefix(w.Header().Get("Content-Type"), test.kind) || !strings.Contains(w.Body.String(), test.holds) {
			t.Errorf("%s %q: %d %s", test.method, test.accept, w.Code, w.Header().Get("Content-Type"))
		}
		if got := w.Header().Get("Access-Control-Allow-Origin"); got != "*" {
			t.Errorf("%s %q: probes from other origins get %q", test.method, test.accept, got)
		}
	}
	if w := get(t, Options{}, "GET", "/r/standup"); w.Code != 200 {
		t.Errorf("/r/standup: %d", w.Code)
	}
}

// A stuck node fails health checks but still serves the page.
func TestStuckNode(t *testing.T) {
	o := Options{Stuck: func() bool { return true }}
	if w := get(t, o, "GET", "/", "Accept", "*/*"); w.Code != http.StatusNotAcceptable || w.Header().Get("Access-Control-Allow-Origin") != "*" {
		t.Errorf("a probe gets %d", w.Code)
	}
	if w := get(t, o, "GET", "/", "Accept", "text/html"); w.Code != 200 {
		t.Errorf("a browser gets %d", w.Code)
	}
}

func TestPolicyAllowsOnlyNodes(t *testing.T) {
	w := get(t, Options{Regions: func() []Region { return regions }}, "GET", "/", "Accept", "text/html")
	want := "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'" + inlineHashes(w.Body.String()) + "; " +
		"style-src 'self'; img-src 'self'; " +
		"media-src 'self' blob: https://paris.example http://127.0.0.1:7890; " +
		"connect-src 'self' ws://example.com wss://example.com " +
		"https://paris.example ws://paris.example wss://paris.example " +
		"http://127.0.0.1:7890 ws://127.0.0.1:7890 wss://127.0.0.1:7890; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	if diff := cmp.Diff(want, w.Header().Get("Content-Security-Policy")); diff != "" {
		t.Error(diff)
	}
}

// inlineHashes returns the source expressions that allow a page's inline scripts, in the order of their names.
func inlineHashes(page string) (hashes string) {
	for _, script := range regexp.MustCompile(`(?s)<script>(.*?)</script>`).FindAllStringSubmatch(page, -1) {
		sum := sha256.Sum256([]byte(script[1]))
		hashes += " 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	return hashes
}

// The page complies with the Content-Security-Policy: no style or handler is inline, and no file is on another server.
func TestPageCompliesWithPolicy(t *testing.T) {
	inline := regexp.MustCompile(`<script>[^{]|<style|\sstyle="|\son[a-z]+="|javascript:|https?://`)
	if found := inline.FindString(indexHTML); found != "" {
		t.Errorf("index.html holds %q", found)
	}
}

func TestBrowsersKeepBundlesButNotThePage(t *testing.T) {
	for _, bundle := range []string{"call", "service"} {
		page := httptest.NewRecorder()
		Page(nil, bundle).ServeHTTP(page, httptest.NewRequest("GET", "/m/", nil))
		if got := page.Header().Get("Cache-Control"); got != "no-cache" {
			t.Errorf("the page has %q, so a browser would miss an upgrade", got)
		}
		var names []string
		references := regexp.MustCompile(`(?:src|href)="([^#"]+)"`)
		for _, match := range references.FindAllStringSubmatch(page.Body.String(), -1) {
			w := get(t, Options{}, "GET", match[1])
			if got := w.Header().Get("Cache-Control"); w.Code != 200 || got != "max-age=31536000, immutable" {
				t.Errorf("%s: HTTP %d with %q", match[1], w.Code, got)
			}
			name, _, _ := strings.Cut(path.Base(match[1]), ".")
			names = append(names, name+path.Ext(match[1]))
		}
		if diff := cmp.Diff([]string{"icon.svg", bundle + ".css", bundle + ".js"}, names); diff != "" {
			t.Error(diff)
		}
	}
}

func TestPageWithAnotherBundleHasTheSameHeaders(t *testing.T) {
	list := func() []Region { return regions }
	w := httptest.NewRecorder()
	Page(list, "service").ServeHTTP(w, httptest.NewRequest("GET", "/m/", nil))
	plain := get(t, Options{Regions: list}, "GET", "/r/standup")
	for name, same := range map[string]bool{"Content-Security-Policy": true, "Referrer-Policy": true, "ETag": false} {
		if got, other := w.Header().Get(name), plain.Header().Get(name); (got == other) != same {
			t.Errorf("%s is %q, and %q for the plain page", name, got, other)
		}
	}
}

func TestOtherFilesAreNotServed(t *testing.T) {
	for _, path := range []string{"/assets/index.html", "/assets/..%2fweb.go", "/assets/", "/nothing"} {
		if w := get(t, Options{}, "GET", path); w.Code != http.StatusNotFound {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}

func TestRegions(t *testing.T) {
	var got []Region
	w := get(t, Options{Regions: func() []Region { return regions }}, "GET", "/regions.json")
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || !cmp.Equal(got, regions) {
		t.Errorf("%v %v", got, err)
	}
	if w := get(t, Options{}, "GET", "/regions.json"); strings.TrimSpace(w.Body.String()) != "[]" {
		t.Errorf("no regions: %s", w.Body)
	}
}

func TestLinks(t *testing.T) {
	w := get(t, Options{Links: func() []Link { return []Link{{"lyon-1", 12.5}} }}, "GET", "/links.json")
	if got := strings.TrimSpace(w.Body.String()); got != `[{"node":"lyon-1","rtt":12.5}]` {
		t.Error(got)
	}
	if got := w.Header().Get("Access-Control-Allow-Origin"); got != "*" {
		t.Errorf("a page from another node gets %q", got)
	}
	if w := get(t, Options{}, "GET", "/links.json"); w.Code != 200 || strings.TrimSpace(w.Body.String()) != "[]" {
		t.Errorf("not measured: %d %s", w.Code, w.Body)
	}
}

func TestDevToken(t *testing.T) {
	var asked TokenRequest
	opts := Options{DevToken: func(r TokenRequest) (string, error) {
		asked = r
		if r.Name == "bad" {
			return "", errors.New("no key")
		}
		return "signed", nil
	}}
	post := func(o Options, body string, header ...string) *httptest.ResponseRecorder {
		r := httptest.NewRequest("POST", "/dev/token", strings.NewReader(body))
		for i := 0; i+1 < len(header); i += 2 {
			r.Header.Set(header[i], header[i+1])
		}
		w := httptest.NewRecorder()
		Handler(o).ServeHTTP(w, r)
		return w
	}
	w := post(opts, `{"room":"r","name":"Ada","region":"lyon"}`)
	if w.Code != 200 || !strings.Contains(w.Body.String(), `"token":"signed"`) || asked != (TokenRequest{"r", "Ada", "lyon"}) {
		t.Errorf("%d %s for %v", w.Code, w.Body, asked)
	}
	for body, want := range map[string]int{
		`{"room":"r"}`: 400, `{`: 400, `{"room":"r","name":"bad"}`: 500,
		`{"room":"r","name":"` + strings.Repeat("x", 257) + `"}`:   400,
		`{"room":"r","name":"` + strings.Repeat("x", 1<<14) + `"}`: 400,
	} {
		if w := post(opts, body); w.Code != want {
			t.Errorf("%.30s: %d, want %d", body, w.Code, want)
		}
	}
	if w := post(opts, `{"room":"r","name":"n"}`, "Sec-Fetch-Site", "cross-site"); w.Code != http.StatusForbidden {
		t.Errorf("from another site: %d", w.Code)
	}
	if w := post(Options{}, `{"room":"r","name":"n"}`); w.Code != http.StatusNotFound {
		t.Errorf("without a minter: %d", w.Code)
	}
	index := func(o Options) string { return get(t, o, "GET", "/", "Accept", "text/html").Body.String() }
	if strings.Contains(index(Options{}), "data-dev") || !strings.Contains(index(opts), "<html data-dev ") {
		t.Error("data-dev does not reflect whether development tokens are available")
	}
}

// The buttons that add a guest and stop a node exist only in maille dev.
func TestDemo(t *testing.T) {
	post := func(o Options, header ...string) int {
		r := httptest.NewRequest("POST", "/dev/stop", strings.NewReader(`{}`))
		for i := 0; i+1 < len(header); i += 2 {
			r.Header.Set(header[i], header[i+1])
		}
		w := httptest.NewRecorder()
		Handler(o).ServeHTTP(w, r)
		return w.Code
	}
	plain := Options{DevToken: func(TokenRequest) (string, error) { return "signed", nil }}
	shown := plain
	shown.Console = "http://127.0.0.1:6789/"
	shown.Demo = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	for o, want := range map[*Options]int{&plain: http.StatusNotFound, &shown: http.StatusNoContent} {
		if got := post(*o); got != want {
			t.Errorf("%d, want %d", got, want)
		}
		if page := get(t, *o, "GET", "/r/standup").Body.String(); strings.Contains(page, `data-console="http://127.0.0.1:6789/"`) != (o.Demo != nil) {
			t.Error("the page has the wrong buttons")
		}
	}
	if got := post(shown, "Sec-Fetch-Site", "cross-site"); got != http.StatusForbidden {
		t.Errorf("from another site: %d", got)
	}
}

func TestProbeWithAnyMethod(t *testing.T) {
	for method, want := range map[string]int{"POST": http.StatusOK, "OPTIONS": http.StatusNoContent} {
		w := get(t, Options{}, method, "/", "Origin", "https://app.example")
		if got := w.Header().Get("Access-Control-Allow-Origin"); w.Code != want || got != "https://app.example" {
			t.Errorf("%s: %d, allowed origin %q", method, w.Code, got)
		}
	}
}
