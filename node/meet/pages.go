package meet

import (
	"embed"
	"net/http"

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
	s.deps.HTTP.Handle("GET "+assetsPath+"{name}", web.Assets(pageFiles))
}
