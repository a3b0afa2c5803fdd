package assets

import "net/http"

// Unbundled serves the source files that the pages of v1.3.0 ask for. directory is where that release kept them, such
// as "node/web/page". Its route must end in "{name...}". Delete it with the archive of v1.3.0.
func Unbundled(directory string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f, ok := archived()["v1.3.0"][directory+"/"+r.PathValue("name")]
		switch {
		case !ok:
			notFound(w, r)
		case r.URL.RawQuery == "v="+f.hash:
			f.serve(w, r, cacheForever)
		default:
			// Some of its URLs have no hash. For that of an earlier release, v1.3.0 also sends its own file.
			f.serve(w, r, Revalidate)
		}
	})
}
