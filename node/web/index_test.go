package web

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io/fs"
	"regexp"
	"strings"
	"testing"
)

// importMapOf returns a page's import map, and the source expression that allows it.
func importMapOf(t *testing.T, page string) (imports map[string]string, source string) {
	t.Helper()
	before, rest, _ := strings.Cut(page, `<script type="importmap">`)
	text, _, _ := strings.Cut(rest, "</script>")
	var parsed struct{ Imports map[string]string }
	if err := json.Unmarshal([]byte(text), &parsed); err != nil || strings.Contains(before, "<script") {
		t.Fatalf("the first script is not an import map: %v", err)
	}
	sum := sha256.Sum256([]byte(text))
	return parsed.Imports, "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

func TestBrowsersKeepModulesAndStyles(t *testing.T) {
	page := get(t, Options{}, "GET", "/r/standup")
	if got := page.Header().Get("Cache-Control"); got != "no-cache" {
		t.Errorf("the page has %q, so a browser would miss an upgrade", got)
	}
	imports, _ := importMapOf(t, page.Body.String())
	urls := make(map[string]string) // by the file's name
	top, _ := fs.Glob(files, "page/*.js")
	nested, _ := fs.Glob(files, "page/*/*.js")
	for _, file := range append(top, nested...) {
		name := strings.TrimPrefix(file, "page/")
		urls[name] = imports["/assets/"+name]
	}
	tags := regexp.MustCompile(`(?:src|href)="(/assets/([^"?]+)[^"]*)"`)
	for _, match := range tags.FindAllStringSubmatch(page.Body.String(), -1) {
		urls[match[2]] = match[1]
	}
	if urls["style.css"] == "" || urls["app.js"] != imports["/assets/app.js"] {
		t.Errorf("the tags name %q and %q", urls["style.css"], urls["app.js"])
	}
	for name, url := range urls {
		if url == "" {
			t.Fatalf("the import map lacks %s", name)
		}
		w := get(t, Options{}, "GET", url)
		if got := w.Header().Get("Cache-Control"); got != "max-age=31536000, immutable" {
			t.Errorf("%s has %q", url, got)
		}
		if w.Body.String() != string(read(files, name)) {
			t.Errorf("%s is not %s", url, name)
		}
	}
}

// During an upgrade, a load balancer sends the requests of one release's page to a node of another release.
func TestOtherVersionsAreServedButNotKept(t *testing.T) {
	other := newAsset("app.js", []byte("// another release"))
	for _, url := range []string{"/assets/app.js", "/assets/app.js?v=", "/assets/app.js?" + other.versionQuery()} {
		w := get(t, Options{}, "GET", url)
		got := w.Header().Get("Cache-Control")
		if got != "no-cache" || w.Body.String() != string(read(files, "app.js")) {
			t.Errorf("%s: HTTP %d with %q", url, w.Code, got)
		}
	}
}
