package meet

import (
	"embed"
	"net/http"
	"strings"

	"maille/node/web"
)

//go:embed page
var pageFiles embed.FS

const assetsPath = HomePath + "assets/"

// servePages serves the same page for every link, so that only the JSON API has to check links. The page repairs a link that a
// mail client has changed.
func (s *Service) servePages() {
	assets := web.NewAssets(assetsPath, pageFiles)
	page := web.Page(s.opts.Regions, assets, "main.js", "service.css")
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
	s.api.Deps.HTTP.Handle("GET "+assetsPath+"{name...}", assets)
}
