package assets

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// The values of Cache-Control.
const (
	// Revalidate lets a browser keep a file, if it checks the ETag before each use.
	Revalidate   = "no-cache"
	cacheForever = "max-age=31536000, immutable" // a year, in seconds
)

// file is a response body that never changes.
type file struct {
	name, hash string
	body       []byte
	gzipped    func() []byte
}

func newFile(name string, body []byte) file {
	return file{name, hashOf(body), body, sync.OnceValue(func() []byte {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		_, _ = z.Write(body) // a Buffer cannot fail
		_ = z.Close()
		return b.Bytes()
	})}
}

// hashOf returns the first 96 bits of the SHA-256 hash. Other releases compute the same, so it must not change.
func hashOf(body []byte) string { return fmt.Sprintf("%.12x", sha256.Sum256(body)) }

func (f file) serve(w http.ResponseWriter, r *http.Request, cacheControl string) {
	body := f.body
	Describe(w.Header(), f.hash, cacheControl, AcceptsGzip(r))
	if AcceptsGzip(r) {
		body = f.gzipped()
	}
	http.ServeContent(w, r, f.name, time.Time{}, bytes.NewReader(body))
}

// AcceptsGzip is false if the coding has a weight, which may be 0. Browsers give it none.
func AcceptsGzip(r *http.Request) bool {
	return slices.Contains(strings.Fields(strings.ReplaceAll(r.Header.Get("Accept-Encoding"), ",", " ")), "gzip")
}

// Describe sets the caching and encoding headers of a static file. version identifies its content.
func Describe(h http.Header, version, cacheControl string, gzipped bool) {
	if h.Add("Vary", "Accept-Encoding"); gzipped {
		h.Set("Content-Encoding", "gzip")
		version += "-gzip"
	}
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", cacheControl)
	h.Set("ETag", `"`+version+`"`)
}
