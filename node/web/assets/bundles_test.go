package assets

import (
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestBundlesAreCurrent(t *testing.T) {
	list, err := os.ReadFile("bundles/sources.sha256")
	if err != nil || len(list) == 0 {
		t.Fatalf("the list of sources is missing or empty (%v): run make bundles", err)
	}
	for line := range strings.Lines(string(list)) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		source, err := os.ReadFile(filepath.Join("../../..", name))
		if err != nil || fmt.Sprintf("%x", sha256.Sum256(source)) != sum {
			t.Errorf("%s has changed since the bundles were built: run make bundles, and commit the result", name)
		}
	}
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// releaseOf returns a release whose only bundle, call.js, has the given content.
func releaseOf(content string) release {
	return release{bundleDir + "call.js": newFile("call.js", []byte(content))}
}

func urlOf(files release) string { return "/bundles/" + files[bundleDir+"call.js"].hashedName() }

// get serves one request. header has pairs of a name and a value.
func get(h http.Handler, url string, header ...string) *httptest.ResponseRecorder {
	mux := http.NewServeMux()
	mux.Handle("GET /bundles/{name}", h)
	mux.Handle("GET /assets/{name...}", h)
	r, w := httptest.NewRequest("GET", url, nil), httptest.NewRecorder()
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	mux.ServeHTTP(w, r)
	return w
}

// expect checks that h serves a release's call.js for browsers to keep.
func expect(t *testing.T, h http.Handler, files release) {
	t.Helper()
	w := get(h, urlOf(files)+"?attempt=2")
	if w.Body.String() != string(files[bundleDir+"call.js"].body) || w.Header().Get("Cache-Control") != cacheForever ||
		!strings.HasPrefix(w.Header().Get("Content-Type"), "text/javascript") {
		t.Errorf("%s: HTTP %d with %v", urlOf(files), w.Code, w.Header())
	}
}

func expectMissing(t *testing.T, h http.Handler, url string) {
	t.Helper()
	if w := get(h, url); w.Code != http.StatusNotFound || w.Header().Get("Cache-Control") != "no-store" {
		t.Errorf("%s: HTTP %d with %v", url, w.Code, w.Header())
	}
}

func TestEachHashGetsItsOwnRelease(t *testing.T) {
	previous := releaseOf("// the previous release")
	h := bundleHandler{archived: func() map[string]release { return map[string]release{"v1.4.0": previous} }}
	expect(t, h, current())
	expect(t, h, previous)
	for _, url := range []string{
		urlOf(releaseOf("// the next release")), strings.Replace(urlOf(previous), "call", "service", 1),
		"/bundles/call.js", "/bundles/missing..js", "/bundles/sources.sha256",
	} {
		expectMissing(t, h, url)
	}
}

// Another release computes the URL of a bundle from its content.
func TestHashedNameIsStable(t *testing.T) {
	if got := newFile("texts-en.json", []byte("abc")).hashedName(); got != "texts-en.ba7816bf8f01cfea414140de.json" {
		t.Error(got)
	}
}

func TestBundlesAreCompressedAndValidated(t *testing.T) {
	h, url := Handler(nil), urlOf(current())
	plain, packed := get(h, url, "Accept-Encoding", "gzip;q=0"), get(h, url, "Accept-Encoding", "br, gzip")
	z, err := gzip.NewReader(packed.Body)
	if err != nil {
		t.Fatal(err)
	}
	etag := plain.Header().Get("ETag")
	if body, _ := io.ReadAll(z); string(body) != plain.Body.String() || packed.Header().Get("ETag") == etag {
		t.Error("the two codings differ in content, or share an ETag")
	}
	if w := get(h, url, "If-None-Match", etag); w.Code != http.StatusNotModified {
		t.Errorf("a known bundle gets HTTP %d", w.Code)
	}
}
