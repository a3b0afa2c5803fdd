package web

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"path"
	"strings"

	"maille/node/web/effects"
)

// index is the page's HTML. It gives each file's URL a version, so that a browser keeps the files instead of
// revalidating about 150 of them on every visit. An import map does this for the modules, whose source stays as it is.
// If a proxy's policy blocks the map, they load from their plain URLs.
type index struct {
	asset
	// importMapSource allows the inline import map in a Content-Security-Policy.
	importMapSource string
}

// newIndex builds the page from index.html. It substitutes replacement for the first occurrence of old, and adds a
// version to the URL of each file in directories.
func newIndex(old, replacement string, directories ...*Assets) index {
	text := strings.Replace(string(read(files, indexName)), old, replacement, 1)
	if effects.Included() {
		text = strings.Replace(text, "<body>", "<body data-effects>", 1)
	}
	imports := make(map[string]string)
	var attributes []string // pairs of the old and the new value
	for _, directory := range directories {
		for name, a := range directory.byName {
			plain := directory.prefix + name
			versioned := plain + "?" + a.versionQuery()
			attributes = append(attributes, `"`+plain+`"`, `"`+versioned+`"`)
			if path.Ext(name) == ".js" {
				imports[plain] = versioned
				if directory == PageAssets() {
					imports["/web/page/"+name] = versioned // as node/meet/page names it, by a relative path
				}
			}
		}
	}
	text = strings.NewReplacer(attributes...).Replace(text)
	importMap, _ := json.Marshal(map[string]any{"imports": imports}) // cannot fail for strings
	// The map only applies to the modules that follow it.
	text = strings.Replace(text, "</title>", `</title><script type="importmap">`+string(importMap)+"</script>", 1)
	sum := sha256.Sum256(importMap)
	return index{newAsset(indexName, []byte(text)), "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"}
}
