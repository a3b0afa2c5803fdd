// Package assets serves the scripts, style sheets and texts of the meeting page, the meeting service and the console.
//
// deploy/bundler builds them into the directory "bundles", which is committed so that go build needs no other tool. The
// URL of a bundle contains the hash of its content, so a browser can cache it forever.
package assets

import (
	"embed"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
)

//go:embed bundles/*.js bundles/*.css bundles/*.json bundles/*.svg
var bundleFiles embed.FS

// bundles holds this build's bundles by name, such as "call.js".
var bundles = sync.OnceValue(func() map[string]file {
	byName := make(map[string]file)
	names, _ := fs.Glob(bundleFiles, "bundles/*") // the pattern is valid
	for _, name := range names {
		body, _ := bundleFiles.ReadFile(name) // embedded, so it cannot fail
		byName[path.Base(name)] = newFile(path.Base(name), body)
	}
	return byName
})

// hashedName returns the last element of a bundle's URL, such as "call.0123456789abcdef01234567.js".
func (f file) hashedName() string {
	ext := path.Ext(f.name)
	return strings.TrimSuffix(f.name, ext) + "." + f.hash + ext
}

// Handler serves the bundles. Its route must end in "bundles/{name}".
func Handler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, f := range bundles() {
			if f.hashedName() == r.PathValue("name") {
				f.serve(w, r, cacheForever)
				return
			}
		}
		http.NotFound(w, r)
	})
}
