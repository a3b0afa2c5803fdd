package graphics

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"codeberg.org/go-fonts/liberation/liberationsansregular"
	"github.com/go-text/typesetting/shaping"
)

// withoutSystemFonts returns a Painter for a machine without fonts.
func withoutSystemFonts(missingFont func(error)) *Painter {
	p := NewPainter(missingFont)
	p.text.installed = func() []*typeface { return nil }
	return p
}

// needFont skips the test unless a font is installed where Debian puts it.
func needFont(t *testing.T, file string) {
	if found, _ := filepath.Glob("/usr/share/fonts/*/noto/" + file); found == nil {
		t.Skip(file, "is not installed")
	}
}

func (l line) glyphs() (out []shaping.Glyph) {
	for _, run := range l {
		out = append(out, run.Glyphs...)
	}
	return out
}

func (l line) hasBoxes() bool {
	return slices.ContainsFunc(l.glyphs(), func(g shaping.Glyph) bool { return g.GlyphID == 0 })
}

func TestBuiltInFont(t *testing.T) {
	p := withoutSystemFonts(func(err error) { t.Error(err) })
	for _, name := range []string{"Œuvre d’Hélène Çağlar Łukasz Ștefan…", "Nguyễn Thị Phương Thảo", "Γιώργος", "Дмитро Їжак", "שרה", "+33 •• 42"} {
		if p.text.shape(graphemes(name), 20).hasBoxes() {
			t.Errorf("%s has boxes", name)
		}
	}
}

// A name takes its glyphs from an installed font, and letters that join or fuse become fewer glyphs.
func TestFallbackAndShaping(t *testing.T) {
	for _, tc := range []struct {
		font, name string
		glyphs     int
	}{
		{"NotoSansCJK-Regular.ttc", "A王さ김", 4},
		{"NotoSansArabic-Regular.ttf", "سلام", 3},
		{"NotoSansDevanagari-Regular.ttf", "क्ष", 1},
		{"NotoSansThai-Regular.ttf", "สมชาย", 5},
		{"NotoColorEmoji.ttf", "👩🏽\u200d💻🇫🇷", 2},
	} {
		t.Run(tc.font, func(t *testing.T) {
			needFont(t, tc.font)
			l := NewPainter(func(err error) { t.Error(err) }).text.shape(graphemes(tc.name), 20)
			if n := len(l.glyphs()); l.hasBoxes() || n != tc.glyphs {
				t.Errorf("%s has %d glyphs, want %d; boxes: %v", tc.name, n, tc.glyphs, l.hasBoxes())
			}
		})
	}
}

func TestEmojiAreInColor(t *testing.T) {
	needFont(t, "NotoColorEmoji.ttf")
	for name, want := range map[string]bool{"🦊": true, "♥\ufe0f": true, "1\ufe0f\u20e3": true, "♥": false, "1#©": false} {
		label, colored := NewPainter(nil).Overlays(Tile{Width: 640, Height: 360, Name: name})[0], false
		for pixel := range slices.Chunk(label.Pix, 4) {
			colored = colored || pixel[0] != pixel[2]
		}
		if colored != want {
			t.Errorf("%q in colour: %v", name, colored)
		}
	}
}

func TestVisualOrder(t *testing.T) {
	p := withoutSystemFonts(nil)
	for name, want := range map[string]string{
		"אבג":           "גבא",
		"ab אב גד cd":   "ab דג בא cd",
		"אב cd 12":      "cd 12 בא",
		"ab אב 12 cd":   "ab 12 בא cd",
		"ab אב 12 גד 3": "ab 3 דג 12 בא",
		"אב…":           "…בא",
	} {
		var got []rune
		for _, g := range p.text.shape(graphemes(name), 20).glyphs() {
			got = append(got, []rune(name)[g.TextIndex()])
		}
		if string(got) != want {
			t.Errorf("%+q is drawn as %+q, want %+q", name, string(got), want)
		}
	}
}

// At every width, a shortened name consists of whole clusters and an ellipsis, and uses the room that it has.
func TestEllipsis(t *testing.T) {
	const size = 20
	p, name := withoutSystemFonts(nil), graphemes(strings.Repeat("x\u0323", 10))
	whole := p.text.shape(name, size)
	dots := p.text.shape(graphemes("…"), size).glyphs()[0].GlyphID
	for width := size; width < whole.width(); width++ {
		l := p.text.fit(name, size, width)
		if g := l.glyphs(); l.width() > width || l.width() < width-size || len(g)%2 != 1 || g[len(g)-1].GlyphID != dots {
			t.Errorf("in %d pixels: %d glyphs, %d pixels wide", width, len(g), l.width())
		}
	}
	if l := p.text.fit(name, size, whole.width()); len(l.glyphs()) != len(whole.glyphs()) {
		t.Error("a name that fits is shortened")
	}
}

func TestMissingFontNamesItsPackageOnce(t *testing.T) {
	var got []string
	p := withoutSystemFonts(func(err error) { got = append(got, err.Error()) })
	for _, name := range []string{"Ada", "王小明", "さくらー", "\ue000", "สมชาย", "🦊🎉", "王"} {
		p.Placeholder(Tile{Width: 320, Height: 180, Name: name})
	}
	want := []string{"install fonts-noto-cjk", "Thai", "install fonts-noto-color-emoji"}
	if !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnreadableFontsAreSkipped(t *testing.T) {
	dir, good := t.TempDir(), liberationsansregular.TTF
	for name, data := range map[string][]byte{"empty.ttf": nil, "text.otf": []byte("not a font"), "cut.ttf": good[:300], "Good.TTF": good} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	fonts := scanFonts(dir, dir, filepath.Join(dir, "missing"))
	if len(fonts) != 1 {
		t.Fatalf("found %d fonts, want 1", len(fonts))
	}
	if err := os.Remove(filepath.Join(dir, "Good.TTF")); err != nil {
		t.Fatal(err)
	}
	if fonts[0].covers([]rune("a")) {
		t.Error("a font that was uninstalled is still chosen")
	}
}
