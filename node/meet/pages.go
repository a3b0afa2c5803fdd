package meet

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"time"

	"maille/node/web"
)

//go:embed page
var pageFiles embed.FS

const assetsPath = HomePath + "assets/"

// servePages serves the same page for every link, so that only the JSON API has to check links.
func (s *Service) servePages() {
	page := web.Page(s.opts.Regions, assetsPath+"main.js", assetsPath+"service.css")
	unlisted := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Robots-Tag", "noindex")
		page.ServeHTTP(w, r)
	}
	s.deps.HTTP.Handle("GET "+HomePath+"{$}", page)
	s.deps.HTTP.HandleFunc("GET "+HomePath+"{id}/{link}", unlisted)
	s.deps.HTTP.HandleFunc("GET "+assetsPath+"{name}", serveAsset)
}

func serveAsset(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	body, err := pageFiles.ReadFile("page/" + name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-cache") // revalidate with the ETag
	w.Header().Set("ETag", fmt.Sprintf(`"%.12x"`, sha256.Sum256(body)))
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(body))
}
