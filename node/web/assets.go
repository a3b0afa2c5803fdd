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

// PageAssets serves the assets of the built-in page.
func PageAssets() http.Handler { return Assets(files) }

// Assets serves the scripts, styles and images in the directory "page" of files. Its route must end in the wildcard "name".
func Assets(files embed.FS) http.Handler {
	assets := make(map[string]asset)
	err := fs.WalkDir(files, "page", func(path string, e fs.DirEntry, err error) error {
		if name := strings.TrimPrefix(path, "page/"); err == nil && !e.IsDir() {
			assets[name] = newAsset(name, read(files, name))
		}
		return err
	})
	if err != nil {
		panic(err) // cannot happen: the files are embedded
	}
	delete(assets, indexName)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a, ok := assets[r.PathValue("name")]
		if !ok {
			http.NotFound(w, r)
			return
		}
		a.serve(w, r)
	})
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

func (a asset) serve(w http.ResponseWriter, r *http.Request) {
	body := a.body
	if describeAsset(w.Header(), a.version, acceptsGzip(r)); acceptsGzip(r) {
		body = a.gzipped()
	}
	http.ServeContent(w, r, a.name, time.Time{}, bytes.NewReader(body))
}

// acceptsGzip is false if the coding has a weight, which may be 0. Browsers give it none.
func acceptsGzip(r *http.Request) bool {
	return slices.Contains(strings.Fields(strings.ReplaceAll(r.Header.Get("Accept-Encoding"), ",", " ")), "gzip")
}

func describeAsset(h http.Header, version string, gzipped bool) {
	if h.Add("Vary", "Accept-Encoding"); gzipped {
		h.Set("Content-Encoding", "gzip")
		version += "-gzip"
	}
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-cache") // revalidate with the ETag
	h.Set("ETag", `"`+version+`"`)
}
