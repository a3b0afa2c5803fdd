package web

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"time"
)

// indexName is the page itself, which must only be served with its security headers.
const indexName = "index.html"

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
	name, etag string
	body       []byte
}

func newAsset(name string, body []byte) asset {
	return asset{name, fmt.Sprintf(`"%.12x"`, sha256.Sum256(body)), body}
}

func (a asset) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-cache") // revalidate with the ETag
	h.Set("ETag", a.etag)
	http.ServeContent(w, r, a.name, time.Time{}, bytes.NewReader(a.body))
}
