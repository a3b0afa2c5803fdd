package graphics

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"unicode"

	"codeberg.org/go-fonts/liberation/liberationsansregular"
	"github.com/go-text/typesetting/font"
	"github.com/go-text/typesetting/font/opentype"
	"github.com/go-text/typesetting/font/opentype/tables"
	"github.com/go-text/typesetting/fontscan"
	"github.com/go-text/typesetting/harfbuzz"
)

// emojiSelector (VS16) requests the colour form of the character before it.
const emojiSelector = '\uFE0F'

// typeface is a font whose glyphs are read on first use, because a CJK or emoji font takes 10 to 20 MB. It is safe for
// concurrent use.
type typeface struct {
	family string
	cmap   font.Cmap
	color  bool              // the glyphs are colour bitmaps
	font   func() *font.Font // returns nil if the file cannot be read
}

var builtin = sync.OnceValue(func() *typeface {
	face, err := font.ParseTTF(bytes.NewReader(liberationsansregular.TTF))
	if err != nil {
		panic(err) // the font is embedded
	}
	return &typeface{cmap: face.Cmap, font: func() *font.Font { return face.Font }}
})

// systemFonts lists the installed fonts, once per process. fontscan's own index is not used because it needs a writable
// cache directory, which a node in a read-only container lacks.
var systemFonts = sync.OnceValue(func() []*typeface {
	dirs, _ := fontscan.DefaultFontDirectories(log.New(io.Discard, "", 0)) // fails only if there is none
	return scanFonts(dirs...)
})

// scanFonts returns the upright fonts of normal weight in dirs, in order of preference. It skips unreadable files.
func scanFonts(dirs ...string) (fonts []*typeface) {
	seen := make(map[string]bool)
	for _, dir := range dirs {
		// The trailing separator makes WalkDir follow dir if it is a symbolic link.
		_ = filepath.WalkDir(dir+string(filepath.Separator), func(path string, _ fs.DirEntry, _ error) error {
			if !seen[path] && slices.Contains([]string{".ttf", ".otf", ".ttc", ".otc"}, strings.ToLower(filepath.Ext(path))) {
				seen[path] = true
				if t := readFontFile(path, describeFont); t != nil {
					t.font = sync.OnceValue(func() *font.Font { return readFontFile(path, font.NewFont) })
					fonts = append(fonts, t)
				}
			}
			return nil
		})
	}
	slices.SortStableFunc(fonts, func(a, b *typeface) int {
		return cmp.Or(cmp.Compare(a.preference(), b.preference()), cmp.Compare(a.family, b.family))
	})
	return fonts
}

// readFontFile applies parse to the first font of a file. It returns nil on any error.
func readFontFile[T any](path string, parse func(*opentype.Loader) (*T, error)) *T {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	loaders, err := opentype.NewLoaders(f)
	if err != nil || len(loaders) == 0 {
		return nil
	}
	out, err := parse(loaders[0])
	if err != nil {
		return nil
	}
	return out
}

// describeFont reads a font's name and character coverage. It returns nil for bold and italic fonts, and for vector
// colour fonts (COLR), which this package cannot draw.
func describeFont(l *opentype.Loader) (*typeface, error) {
	const minWeight, maxWeight = font.WeightLight, font.WeightMedium
	has := func(table string) bool { return l.HasTable(opentype.MustNewTag(table)) }
	d, _ := font.Describe(l, nil)
	if d.Aspect.Style != font.StyleNormal || d.Aspect.Weight < minWeight || d.Aspect.Weight > maxWeight || has("COLR") {
		return nil, nil
	}
	raw, err := l.RawTable(opentype.MustNewTag("cmap"))
	if err != nil {
		return nil, err
	}
	table, _, err := tables.ParseCmap(raw)
	if err != nil {
		return nil, err
	}
	cmap, _, err := font.ProcessCmap(table, tables.FPNone)
	return &typeface{family: d.Family, cmap: cmap, color: has("CBDT") || has("sbix")}, err
}

// preference orders fonts, lowest first: colour emoji before their monochrome forms, and sans-serif fonts, which match
// the built-in one, before the rest.
func (t *typeface) preference() int {
	switch {
	case t.color:
		return 0
	case strings.HasPrefix(t.family, "Noto Sans"):
		return 1
	case strings.Contains(t.family, "Sans"):
		return 2
	}
	return 3
}

// covers reports whether the font can draw all visible characters of a grapheme cluster.
func (t *typeface) covers(cluster []rune) bool {
	for _, r := range cluster {
		if _, ok := t.cmap.Lookup(r); !ok && !harfbuzz.IsDefaultIgnorable(r) {
			return false
		}
	}
	return t.font() != nil
}

// findFont returns the best font for a grapheme cluster, or nil. It calls installed only if the built-in font does not
// suffice.
func findFont(cluster []rune, installed func() []*typeface) *typeface {
	plain := builtin().covers(cluster)
	if plain && !slices.Contains(cluster, emojiSelector) {
		return builtin()
	}
	// Many fonts contain a few letters of other scripts. Joining and conjuncts need the whole word in one font.
	script := strings.ReplaceAll(scriptName(cluster[0]), "_", " ")
	fonts := installed()
	for _, t := range fonts {
		if (t.color || t.family == "Noto Sans "+script) && t.covers(cluster) {
			return t
		}
	}
	if plain {
		return builtin()
	}
	for _, t := range fonts {
		if t.covers(cluster) {
			return t
		}
	}
	return nil
}

// scriptName returns the Unicode script of a character, or "" for private-use and unassigned characters.
func scriptName(r rune) string {
	for name, table := range unicode.Scripts {
		if unicode.Is(table, r) {
			return name
		}
	}
	return ""
}

// missingFontError says which font to install for a character. It returns nil if no font would help.
func missingFontError(r rune) error {
	const cjkPunctuationFirst, cjkPunctuationLast, fullwidthFirst, fullwidthLast = 0x3000, 0x30FF, 0xFF00, 0xFFEF
	what, debianPackage := scriptName(r), "fonts-noto-core"
	switch {
	case what == "":
		return nil
	case unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul, unicode.Bopomofo),
		r >= cjkPunctuationFirst && r <= cjkPunctuationLast, r >= fullwidthFirst && r <= fullwidthLast:
		what, debianPackage = "Chinese, Japanese or Korean", "fonts-noto-cjk"
	case what == "Common" && unicode.Is(unicode.So, r):
		what, debianPackage = "emoji or symbol", "fonts-noto-color-emoji fonts-noto-core"
	case what == "Common" || what == "Inherited":
		what = "special"
	}
	return fmt.Errorf("no installed font has the %s characters of a participant's name, so the recording shows boxes: install one (Debian: apt-get install %s) and restart the node", what, debianPackage)
}
