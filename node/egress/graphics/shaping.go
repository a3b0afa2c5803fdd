package graphics

import (
	"slices"
	"sort"
	"unicode"

	"github.com/go-text/typesetting/bidi"
	"github.com/go-text/typesetting/di"
	"github.com/go-text/typesetting/font"
	"github.com/go-text/typesetting/language"
	"github.com/go-text/typesetting/shaping"
	"golang.org/x/image/math/fixed"
	bidiclass "golang.org/x/text/unicode/bidi"
)

// line is shaped text: runs of glyphs in visual order, from left to right.
type line []shaping.Output

// width returns the line's advance in pixels.
func (l line) width() int {
	var sum fixed.Int26_6
	for _, run := range l {
		sum += run.Advance
	}
	return sum.Ceil()
}

// typesetter turns grapheme clusters into glyphs.
type typesetter struct {
	installed   func() []*typeface
	missingFont func(error) // may be nil
	reported    map[string]bool
	faces       map[*typeface]*font.Face
	shaper      shaping.HarfbuzzShaper
}

// fit shapes as much of the text as fits in width pixels, with an ellipsis if that is not all of it. size is the font
// size in pixels.
func (t *typesetter) fit(clusters [][]rune, size, width int) line {
	if whole := t.shape(clusters, size); whole.width() <= width {
		return whole
	}
	// Each candidate is shaped anew, because a letter's form depends on what follows it.
	n := sort.Search(len(clusters), func(n int) bool { return t.shape(shorten(clusters, n), size).width() > width })
	if n == 0 {
		return nil
	}
	return t.shape(shorten(clusters, n-1), size)
}

// shape splits the text into runs of one direction, script and font, and shapes them. It chooses fonts by grapheme
// cluster, unlike shaping.Segmenter, which would separate a combining mark or an emoji selector from its base.
func (t *typesetter) shape(clusters [][]rune, size int) line {
	type run struct {
		shaping.Input
		level bidi.Level
	}
	var runs []run
	text := slices.Concat(clusters...)
	levels, at := bidiLevels(text), 0
	for _, cluster := range clusters {
		next := run{level: levels[at], Input: shaping.Input{
			Text: text, RunStart: at, RunEnd: at + len(cluster), Size: fixed.I(size), Face: t.face(cluster), Script: language.LookupScript(cluster[0]),
		}}
		if next.level%2 == 1 {
			next.Direction = di.DirectionRTL
		}
		at = next.RunEnd
		if n := len(runs) - 1; n >= 0 && runs[n].level == next.level && runs[n].Face == next.Face && (runs[n].Script == next.Script || !next.Script.Strong()) {
			runs[n].RunEnd = at
		} else {
			runs = append(runs, next)
		}
	}
	// Rule L2 of UAX #9. Without directional overrides, the highest level is 2.
	for level := bidi.Level(2); level > 0; level-- {
		for start := 0; start < len(runs); start++ {
			end := start
			for end < len(runs) && runs[end].level >= level {
				end++
			}
			slices.Reverse(runs[start:end])
			start = end
		}
	}
	out := make(line, len(runs))
	for i, r := range runs {
		out[i] = t.shaper.Shape(r.Input)
	}
	return out
}

// bidiLevels returns the embedding level of each character (UAX #9). Odd levels run from right to left.
func bidiLevels(text []rune) []bidi.Level {
	levels, direction := make([]bidi.Level, len(text)), baseDirection(text)
	runs := new(bidi.Paragraph).Segment(text, direction)
	for i := range runs.NumRuns() {
		run := runs.Run(i)
		end := run.End
		if direction == bidi.LeftToRight && run.IsLeftToRight() {
			// Package bidi merges a number that ends right-to-left text (level 2) with the text after it (level 0).
			end = run.Start
			for j := run.Start; i > 0 && j < run.End && !unicode.IsLetter(text[j]); j++ {
				if unicode.IsDigit(text[j]) {
					end = j + 1
				}
			}
			run.Level = 2
		}
		for j := run.Start; j < end; j++ {
			levels[j] = run.Level
		}
	}
	return levels
}

// baseDirection returns the direction of the first strong character (rule P2 of UAX #9).
func baseDirection(text []rune) bidi.Direction {
	for _, r := range text {
		switch p, _ := bidiclass.LookupRune(r); p.Class() {
		case bidiclass.L:
			return bidi.LeftToRight
		case bidiclass.R, bidiclass.AL:
			return bidi.RightToLeft
		}
	}
	return bidi.LeftToRight
}

// face returns the font for a grapheme cluster. If there is none, it reports that and returns the built-in font, which
// draws a box.
func (t *typesetter) face(cluster []rune) *font.Face {
	found := findFont(cluster, t.installed)
	if found == nil && len(cluster) > 1 {
		found = findFont(cluster[:1], t.installed)
	}
	if found == nil {
		found = builtin()
		if err := missingFontError(cluster[0]); err != nil && t.missingFont != nil && !t.reported[err.Error()] {
			t.reported[err.Error()] = true
			t.missingFont(err)
		}
	}
	if t.faces[found] == nil {
		t.faces[found] = font.NewFace(found.font())
	}
	return t.faces[found]
}

// canDraw reports whether there is a font for every cluster.
func (t *typesetter) canDraw(clusters [][]rune) bool {
	return !slices.ContainsFunc(clusters, func(c []rune) bool { return findFont(c, t.installed) == nil })
}
