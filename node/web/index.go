package web

import (
	_ "embed"
	"strings"

	"maille/node/web/assets"
	"maille/node/web/effects"
)

// assetsPath is the prefix of the URLs of the page's files.
const assetsPath = "/assets/"

//go:embed page/index.html
var indexHTML string

// newIndex builds the page. root is the start of its html tag, and bundle names its script and its style sheet.
func newIndex(root, bundle string) assets.Page {
	text := strings.NewReplacer("<html ", root, "{{call.", "{{"+bundle+".").Replace(indexHTML)
	if effects.Included() {
		text = strings.Replace(text, "<body>", "<body data-effects>", 1)
	}
	return assets.NewPage(text, assetsPath)
}
