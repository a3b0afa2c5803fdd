package main

import (
	"fmt"
	"path"
	"slices"

	"maille/node/web/effects"
)

// asset is third-party work that is not a Go module.
type asset struct {
	component
	pkg     string   // the package that contains it
	dirs    []string // its directories, if pkg is in this repository
	credits []string // files to include in the notices, relative to pkg
}

var assets = []asset{
	{
		pkg: "maille/node/sip/prompts", dirs: []string{"en", "fr"}, credits: []string{"CREDITS.md"},
		component: component{
			kind: "data", name: "Voices of the phone prompts", licences: []string{"Apache-2.0", "CC-BY-4.0"},
			source: "https://huggingface.co/hexgrad/Kokoro-82M",
		},
	},
	{
		pkg: "codeberg.org/go-fonts/liberation/liberationsansregular", credits: []string{"../LICENSE-SIL"},
		component: component{
			kind: "data", name: "Liberation Sans", licences: []string{"OFL-1.1"}, source: "https://github.com/liberationfonts/liberation-fonts",
		},
	},
	{
		pkg: "github.com/nyaruka/phonenumbers/v2",
		component: component{
			kind: "data", name: "libphonenumber metadata", licences: []string{"Apache-2.0"}, source: "https://github.com/google/libphonenumber",
		},
	},
	{
		pkg:       "golang.org/x/net/publicsuffix",
		component: component{kind: "data", name: "Public Suffix List", licences: []string{"MPL-2.0"}, source: "https://publicsuffix.org/list/"},
	},
}

// ownAssets are the directories of embedded files that were made for maille. The load tester's clips are synthetic.
var ownAssets = []string{
	"maille/bench/load/client/chromium", "maille/bench/load/clip/data", "maille/bench/load/report", "maille/bench/load/scenarios",
	"maille/docs", "maille/node/admin/console", "maille/node/meet/page/guide", "maille/node/web/assets/archive",
	"maille/node/web/assets/bundles", "maille/node/web/page", "maille/node/web/page/texts",
	"maille/node/document", "maille/node/subtitles/engine", "maille/node/subtitles/engine/python",
	"maille/node/minutes/localmodel", "maille/bench/load/probe/page",
	"maille/" + effects.Dir, // installEffects describes what it adds
}

// embeddedAssets returns the assets in pkgs. It fails if this repository embeds a directory of unknown origin.
func embeddedAssets(pkgs []goPackage) (out []component, err error) {
	for _, p := range pkgs {
		var credited []string
		for _, a := range assets {
			if a.pkg != p.ImportPath {
				continue
			}
			if a.texts, err = readFiles(p.Dir, a.credits...); err != nil {
				return nil, err
			}
			out, credited = append(out, a.component), append(credited, a.dirs...)
		}
		for _, name := range p.EmbedFiles {
			dir := path.Dir(name)
			if p.own() && !slices.Contains(credited, dir) && !slices.Contains(ownAssets, path.Join(p.ImportPath, dir)) {
				return nil, fmt.Errorf("%s embeds %s, whose licence is unknown; list its directory in deploy/release/assets.go", p.ImportPath, name)
			}
		}
	}
	return out, nil
}
