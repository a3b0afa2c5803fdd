package meet

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"strings"
	"time"

	"maille/node/web/assets"
)

// Bundle names the script and the style sheet of the service's page.
const Bundle = "service"

//go:embed page/guide/*.webp
var screenshots embed.FS

// ServePages registers the service's page, which is a result of package web, and its images. It serves the same page
// for every link, so that only the JSON API has to check links. The page repairs a link that a mail client has changed.
func ServePages(mux *http.ServeMux, page http.Handler) {
	unlisted := func(w http.ResponseWriter, r *http.Request) {
		if r.PathValue("id") == "api" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("X-Robots-Tag", "noindex")
		page.ServeHTTP(w, r)
	}
	mux.Handle("GET "+HomePath+"{$}", page)
	mux.Handle("GET "+HomePath+"guide", page)
	mux.Handle("GET "+HomePath+"accessibility", page)
	for _, home := range []string{HomePath, strings.ToUpper(HomePath)} {
		mux.HandleFunc("GET "+home+"{id}/{link...}", unlisted)
	}
	mux.HandleFunc("GET "+HomePath+"assets/{name...}", serveAsset)
}

// serveAsset serves a screenshot of the guide. Its URL has no hash, so that a node of any release can answer with its
// own.
func serveAsset(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	image, err := screenshots.ReadFile("page/" + name)
	if err != nil {
		assets.NotFound(w, r)
		return
	}
	assets.Describe(w.Header(), fmt.Sprintf("%x", sha256.Sum256(image)), assets.Revalidate, false)
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(image))
}
