package web

import (
	"cmp"
	"compress/gzip"
	"io"
	"mime"
	"net/http"
	"path"
	"time"

	"maille/node/web/assets"
	"maille/node/web/effects"
)

// libraryTimeout lets the largest library, of 2.9 MB, arrive at 130 kbit/s.
const libraryTimeout = 3 * time.Minute

// serveLibrary serves a file of package effects.
func serveLibrary(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	f, err := effects.Open(name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	defer f.Close()
	info, _ := f.Stat() // cannot fail for an embedded file
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(libraryTimeout))
	w.Header().Set("Content-Type", cmp.Or(mime.TypeByExtension(path.Ext(name)), "application/octet-stream"))
	assets.Describe(w.Header(), info.Name(), assets.Revalidate, assets.AcceptsGzip(r))
	if assets.AcceptsGzip(r) {
		http.ServeContent(w, r, name, time.Time{}, f.(io.ReadSeeker))
	} else if plain, err := gzip.NewReader(f); err == nil { // some proxies remove Accept-Encoding
		_, _ = io.Copy(w, plain)
	}
}
