package meet

import (
	"embed"
	"net/http"
	"strings"

	"maille/node/web"
)

//go:embed page/guide/*.webp
var screenshots embed.FS

// servePages serves the same page for every link, so that only the JSON API has to check links. The page repairs a link that a
// mail client has changed.
func (s *Service) servePages() {
	page := web.Page(s.opts.Regions, "service")
	unlisted := func(w http.ResponseWriter, r *http.Request) {
		if r.PathValue("id") == "api" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("X-Robots-Tag", "noindex")
		page.ServeHTTP(w, r)
	}
	s.api.Deps.HTTP.Handle("GET "+HomePath+"{$}", page)
	s.api.Deps.HTTP.Handle("GET "+HomePath+"guide", page)
	for _, home := range []string{HomePath, strings.ToUpper(HomePath)} {
		s.api.Deps.HTTP.HandleFunc("GET "+home+"{id}/{link...}", unlisted)
	}
	s.api.Deps.HTTP.HandleFunc("GET "+HomePath+"assets/guide/{name}", serveScreenshot)
}

// serveScreenshot serves an image of the guide. Its URL has no hash, so that a node of any release can answer.
func serveScreenshot(w http.ResponseWriter, r *http.Request) {
	http.ServeFileFS(w, r, screenshots, "page/guide/"+r.PathValue("name"))
}
