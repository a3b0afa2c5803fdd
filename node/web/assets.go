package web

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// indexName is the page itself, which must only be served with its security headers.
const indexName = "index.html"

// The values of Cache-Control.
const (
	revalidate   = "no-cache"                    // with the ETag
	cacheForever = "max-age=31536000, immutable" // a year, in seconds
)

// Assets are a page's scripts, styles and images.
type Assets struct {
	prefix string
	byName map[string]asset
}

var pageAssets = sync.OnceValue(func() *Assets { return NewAssets("/assets/", files) })

// PageAssets returns the assets of the built-in page.
func PageAssets() *Assets { return pageAssets() }

// NewAssets reads the directory "page" of files. prefix is the path of their URLs, and ends in a slash.
func NewAssets(prefix string, files embed.FS) *Assets {
	byName := make(map[string]asset)
	err := fs.WalkDir(files, "page", func(path string, e fs.DirEntry, err error) error {
		if name := strings.TrimPrefix(path, "page/"); err == nil && !e.IsDir() {
			byName[name] = newAsset(name, read(files, name))
		}
		return err
	})
	if err != nil {
		panic(err) // cannot happen: the files are embedded
	}
	delete(byName, indexName)
	return &Assets{prefix, byName}
}

// ServeHTTP serves the URLs under the prefix.
func (s *Assets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a, ok := s.byName[strings.TrimPrefix(r.URL.Path, s.prefix)]
	if !ok {
		http.NotFound(w, r)
		return
	}
	// During an upgrade, the page may come from a node that has another version of the file.
	if r.URL.RawQuery == a.versionQuery() {
		a.serve(w, r, cacheForever)
	} else {
		a.serve(w, r, revalidate)
	}
}

func read(files embed.FS, name string) []byte {
	body, err := files.ReadFile("page/" + name)
	if err != nil {
		panic(err) // cannot happen: the files are embedded
	}
	return body
}

type asset struct {
	name, version string
	body          []byte
	gzipped       func() []byte
}

func newAsset(name string, body []byte) asset {
	return asset{name, fmt.Sprintf("%.12x", sha256.Sum256(body)), body, sync.OnceValue(func() []byte {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		_, _ = z.Write(body) // a Buffer cannot fail
		_ = z.Close()
		return b.Bytes()
	})}
}

// versionQuery is the query of a URL that names this content and no other.
func (a asset) versionQuery() string { return "v=" + a.version }

func (a asset) serve(w http.ResponseWriter, r *http.Request, cacheControl string) {
	body := a.body
	describeAsset(w.Header(), a.version, cacheControl, acceptsGzip(r))
	if acceptsGzip(r) {
		body = a.gzipped()
	}
	http.ServeContent(w, r, a.name, time.Time{}, bytes.NewReader(body))
}

// acceptsGzip is false if the coding has a weight, which may be 0. Browsers give it none.
func acceptsGzip(r *http.Request) bool {
	return slices.Contains(strings.Fields(strings.ReplaceAll(r.Header.Get("Accept-Encoding"), ",", " ")), "gzip")
}

func describeAsset(h http.Header, version, cacheControl string, gzipped bool) {
	if h.Add("Vary", "Accept-Encoding"); gzipped {
		h.Set("Content-Encoding", "gzip")
		version += "-gzip"
	}
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", cacheControl)
	h.Set("ETag", `"`+version+`"`)
}
