// Package assets serves the scripts, style sheets and texts of the meeting page, the meeting service and the console.
//
// deploy/bundler builds them into the directory "bundles", which is committed so that go build needs no other tool. The
// URL of a bundle contains the hash of its content, so a browser can cache it forever.
//
// During a rolling upgrade, a load balancer sends the requests of one release's page to nodes of the other:
//
//   - archive.go: a node has the files of the release before it, also for tabs that outlive the upgrade.
//   - peers.go: it downloads the bundles of any other release from a peer that runs it.
package assets

import (
	"embed"
	"io/fs"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
)

//go:embed bundles/*.js bundles/*.css bundles/*.json bundles/*.svg
var bundleFiles embed.FS

// release holds the files of one release, by their path in the repository.
type release map[string]file

// bundleDir is the directory of the bundles in a release. Other releases look there too, so it must not change.
const bundleDir = "node/web/assets/bundles/"

// current returns this build's bundles.
var current = sync.OnceValue(func() release {
	files := make(release)
	names, _ := fs.Glob(bundleFiles, "bundles/*") // the pattern is valid
	for _, name := range names {
		body, _ := bundleFiles.ReadFile(name) // embedded, so it cannot fail
		files[bundleDir+path.Base(name)] = newFile(path.Base(name), body)
	}
	return files
})

// Bundle returns the content of one of this build's bundles, for a document that no node serves. An unknown name gives "".
func Bundle(name string) string { return string(current()[bundleDir+name].body) }

// hashedName returns the last element of a bundle's URL, such as "call.0123456789abcdef01234567.js".
func (f file) hashedName() string {
	ext := path.Ext(f.name)
	return strings.TrimSuffix(f.name, ext) + "." + f.hash + ext
}

// hashedNamePattern captures the stem, the hash and the extension of a hashedName.
var hashedNamePattern = regexp.MustCompile(`^([\w-]+)\.([0-9a-f]{24})(\.\w+)$`)

// bundleID identifies a bundle of any release.
type bundleID struct{ name, hash string }

// find returns a bundle from whichever release has it. A file's hash is always computed from its content.
func (id bundleID) find(releases ...release) (file, bool) {
	for _, files := range releases {
		if f := files[bundleDir+id.name]; f.hash == id.hash {
			return f, true
		}
	}
	return file{}, false
}

// Handler serves the bundles of this release, of the archived ones and, unless peers is nil, of the peers' releases.
// Its route must end in "bundles/{name}".
func Handler(peers *Peers) http.Handler { return bundleHandler{archived, peers} }

type bundleHandler struct {
	archived func() map[string]release
	peers    *Peers
}

func (h bundleHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f, ok := h.find(r.PathValue("name"))
	if !ok {
		NotFound(w, r)
		return
	}
	f.serve(w, r, cacheForever)
}

func (h bundleHandler) find(hashedName string) (file, bool) {
	parts := hashedNamePattern.FindStringSubmatch(hashedName)
	if parts == nil {
		return file{}, false
	}
	id := bundleID{name: parts[1] + parts[3], hash: parts[2]}
	if f, ok := id.find(current()); ok {
		return f, true
	}
	if f, ok := id.find(slices.Collect(maps.Values(h.archived()))...); ok || h.peers == nil {
		return f, ok
	}
	return h.peers.find(id)
}

// NotFound keeps the response out of caches, because another node may have the file.
func NotFound(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	http.NotFound(w, r)
}
