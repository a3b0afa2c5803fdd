package graphics

import (
	"slices"
	"strings"
	"unicode"

	"github.com/go-text/typesetting/segmenter"
	"golang.org/x/text/unicode/norm"
)

const (
	// maxNameSize limits how much of a name is read, in bytes, and with it the cost of shaping. It allows for 80
	// characters of Thai or Chinese, and more Latin ones than fit the widest tile.
	maxNameSize = 256
	// maxClusterLen limits the code points of a grapheme cluster, so that stacked combining marks cannot bury a label.
	// The longest emoji sequences have 10.
	maxClusterLen = 12

	ellipsis, zeroWidthJoiner = '…', '\u200d'
)

// graphemes returns a name as one line of grapheme clusters (UAX #29). Control characters become spaces, and
// directional overrides are dropped.
func graphemes(name string) (clusters [][]rune) {
	truncated := len(name) > maxNameSize
	name = strings.ToValidUTF8(name[:min(len(name), maxNameSize)], "")
	name = strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Bidi_Control, r):
			return -1
		case unicode.IsControl(r):
			return ' '
		}
		return r
	}, name)
	var s segmenter.Segmenter
	s.Init([]rune(norm.NFC.String(strings.Join(strings.Fields(name), " "))))
	for it := s.GraphemeIterator(); it.Next(); {
		cluster := it.Grapheme().Text
		// The segmenter splits a joined emoji that directly follows another emoji, against rule GB11.
		if n := len(clusters) - 1; n >= 0 && clusters[n][len(clusters[n])-1] == zeroWidthJoiner && unicode.Is(unicode.So, cluster[0]) {
			cluster, clusters = slices.Concat(clusters[n], cluster), clusters[:n]
		}
		clusters = append(clusters, cluster[:min(len(cluster), maxClusterLen)])
	}
	if truncated && len(clusters) > 0 {
		return shorten(clusters, max(len(clusters)-1, 1)) // the last cluster may be incomplete
	}
	return clusters
}

// shorten returns the first n clusters, followed by an ellipsis.
func shorten(clusters [][]rune, n int) [][]rune {
	if n > 0 && clusters[n-1][0] == ' ' {
		n--
	}
	return append(slices.Clone(clusters[:n]), []rune{ellipsis})
}

// initials returns the first letters of a name's first and last word. Scripts without capitals have no such convention,
// and two Arabic letters would join into a word, so those names get one letter. A name without letters gets its first
// emoji, or nothing.
func initials(name [][]rune) [][]rune {
	var letters [][]rune
	var emoji []rune
	wordStart, inBrackets := true, false
	for _, cluster := range name {
		switch r := cluster[0]; {
		case r == ' ':
			wordStart = true
		case unicode.In(r, unicode.Ps, unicode.Pe): // as in "Ada Lovelace (guest)"
			inBrackets = unicode.Is(unicode.Ps, r) && len(letters) > 0
		case inBrackets, unicode.Is(unicode.Logical_Order_Exception, r): // a Thai or Lao vowel written before its consonant
		case unicode.IsLetter(r) && wordStart:
			letters, wordStart = append(letters, append([]rune{unicode.ToTitle(r)}, cluster[1:]...)), false
		case unicode.IsDigit(r):
			wordStart = false
		case unicode.Is(unicode.So, r) && emoji == nil:
			emoji = cluster
		}
	}
	switch last := len(letters) - 1; {
	case last > 0 && unicode.IsUpper(letters[0][0]) && unicode.IsUpper(letters[last][0]):
		return [][]rune{letters[0], letters[last]}
	case last >= 0:
		return letters[:1]
	case emoji != nil:
		return [][]rune{emoji}
	}
	return nil
}
