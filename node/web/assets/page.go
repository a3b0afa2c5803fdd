package assets

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"html"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// Page is an HTML document that refers to bundles.
type Page struct {
	file
	// ScriptHashes allows the page's inline scripts in a Content-Security-Policy. Each hash starts with a space.
	ScriptHashes string
}

// NewPage fills in the placeholders of an HTML document. The URLs of bundles start with prefix, followed by "bundles/".
//
//	"{{call.js}}"                   the URL of that bundle
//	"{{bundles}}"                   the URLs of all bundles by name, as JSON
//	<script>{{loader.js}}</script>  the content of that bundle
func NewPage(document, prefix string) Page {
	var page Page
	urls := make(map[string]string)
	for _, key := range slices.Sorted(maps.Keys(current())) {
		f := current()[key]
		name := f.name
		urls[name] = prefix + "bundles/" + f.hashedName()
		document = strings.ReplaceAll(document, `"{{`+name+`}}"`, `"`+urls[name]+`"`)
		if inline := "<script>{{" + name + "}}</script>"; strings.Contains(document, inline) {
			document = strings.ReplaceAll(document, inline, "<script>"+string(f.body)+"</script>")
			sum := sha256.Sum256(f.body)
			page.ScriptHashes += " 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
		}
	}
	list, _ := json.Marshal(urls) // cannot fail for strings
	document = strings.ReplaceAll(document, `"{{bundles}}"`, `"`+html.EscapeString(string(list))+`"`)
	page.file = newFile("index.html", []byte(document))
	return page
}

// ServeHTTP serves the document. Browsers revalidate it on each visit, and so notice an upgrade.
func (p Page) ServeHTTP(w http.ResponseWriter, r *http.Request) { p.serve(w, r, Revalidate) }
