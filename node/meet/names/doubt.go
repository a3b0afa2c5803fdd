package names

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Doubt is why a part of a list may not belong in it. The values appear in the API.
type Doubt string

const (
	Heading Doubt = "heading" // it may be a title, a section, a total or a note
	// These are the parts of an e-mail other than its list of people.
	Sender    Doubt = "sender"
	Copy      Doubt = "copy"
	Recipient Doubt = "recipient"
	Body      Doubt = "body"
	// OtherColumn is a name beside those of a table.
	OtherColumn Doubt = "column"
)

// candidate is a part of a list that may be one person.
type candidate struct {
	Entry
	// addresses is the text in which to look for the person's address.
	addresses string
	ambiguous bool
	// nobody means that it certainly names no person.
	nobody bool
	doubt  Doubt
	// echo means that the list may well name the person again, as it does the sender of an e-mail.
	echo bool
	// The remaining fields describe its line. In a table, a lone one fills one cell, and a wide one several.
	numbered, lone, wide, afterBlank bool
}

func (c candidate) hasAddress() bool { return strings.Contains(c.addresses, "@") }

func (c candidate) isHeading() bool { return c.nobody || c.doubt == Heading }

// shape is how a name is written.
type shape int

const (
	// telling is the shape of "MARTIN Chloé", and of scripts without capitals. Headings rarely have it.
	telling     shape = iota
	oneWord           // "Valbonne"
	capitals          // "CHLOÉ MARTIN"
	capitalised       // "Chloé de Martin"
	lowerCase         // "chloé martin"
	sentence          // "Services techniques"
	shapeCount
)

// particleLimit is the length of the longest particles, such as "van" and "bin", other than longParticles.
const particleLimit = 3

var longParticles = strings.Fields("della delle degli dalla vanden vander bint binti ould oglu kyzy")

func shapeOf(name string) shape {
	var upper, mixed, lower int
	words, isLong := strings.Fields(name), func(part string) bool { return len(part) > 1 }
	for _, word := range words {
		initials := !slices.ContainsFunc(strings.FieldsFunc(Fold(word), isSeparator), isLong)
		hasUpper, hasLower := strings.ContainsFunc(word, unicode.IsUpper), strings.ContainsFunc(word, unicode.IsLower)
		switch {
		case hasUpper && hasLower:
			mixed++
		case hasUpper && !initials:
			upper++
		case hasLower && !hasUpper && len(Fold(word)) > particleLimit && !slices.Contains(longParticles, word):
			lower++
		}
	}
	switch {
	case upper+mixed+lower == 0:
		return telling
	case len(words) == 1:
		return oneWord
	case upper+mixed == 0:
		return lowerCase
	case lower > 0:
		return sentence
	case upper == 0:
		return capitalised
	case mixed == 0:
		return capitals
	}
	return telling
}

var (
	lettered = regexp.MustCompile(`^\S+ [A-Z]$`)
	acronym  = regexp.MustCompile(`(?:^| )[A-Z]{2,4}(?: |$)`)
)

// withoutRemark returns "Paul Roux" for "Paul Roux (maire)".
func withoutRemark(name string) string {
	before, _, _ := strings.Cut(name, "(")
	return cmp.Or(strings.TrimSpace(before), name)
}

// readsAsHeading judges a candidate by its words alone.
func (c candidate) readsAsHeading() bool {
	name := withoutRemark(c.Name)
	if c.hasAddress() { // it may be that of an office or of a mailing list
		return phraseOf(cmp.Or(name, FromAddress(addressPattern.FindString(c.addresses)))).has(term)
	}
	p := phraseOf(name)
	return p.has(term|number|preposition) || strings.ContainsAny(name, ":!=/#*") ||
		strings.HasSuffix(strings.TrimSpace(c.Text), ":") ||
		p.words == 1 && (len(name) == 1 || phraseOf(c.Name).has(number)) // "B" in an index, and "Valbonne (4)"
}

const (
	// patternMinimum is the number of candidates from which one can be said to differ from the others.
	patternMinimum = 4
	// An exception is what at most one in exceptionRatio candidates has.
	exceptionRatio = 4
	// titleLimit is the number of lines that a title may have, if only its position gives it away.
	titleLimit = 3
	// mononymLimit is the length beyond which a single word among full names is rather a compound than a person.
	mononymLimit = 11
)

// habits counts how the candidates that seem to be people are written.
type habits struct {
	total, numbered, titled, lone, withAddress, afterBlank int
	shapes                                                 [shapeCount]int
}

func habitsOf(candidates []candidate) (h habits) {
	count := func(n *int, has bool) {
		if has {
			*n++
		}
	}
	for _, c := range candidates {
		if !c.nobody && c.doubt == "" {
			h.total++
			h.shapes[shapeOf(withoutRemark(c.Name))]++
			count(&h.numbered, c.numbered)
			count(&h.titled, titleOf(c.Name) != "")
			count(&h.lone, c.lone)
			count(&h.withAddress, c.hasAddress())
			count(&h.afterBlank, c.afterBlank)
		}
	}
	return h
}

func (h habits) isException(count int) bool {
	return h.total >= patternMinimum && count*exceptionRatio <= h.total
}

// isMinority allows for a short list with many sections.
func (h habits) isMinority(count int) bool { return h.total >= patternMinimum && 2*count < h.total }

// standsOut judges a candidate by how it differs from the others. Most signs are weak alone, because a person can have
// a single name, or lack an address. So they only count together, where a heading would be, or in a list that has some.
func (h habits) standsOut(c candidate, leads, hasHeadings bool) bool {
	name := withoutRemark(c.Name)
	p, s := phraseOf(name), shapeOf(name)
	unlikeMost := s == oneWord || s == sentence || h.isMinority(h.total-h.shapes[telling]) ||
		h.isException(h.total-slices.Max(h.shapes[:]))
	odd := s != telling && h.isMinority(h.shapes[s]) && unlikeMost
	sparse := c.lone && h.isException(h.lone) || h.isException(h.total-h.withAddress)
	// "Ville de Pau", "Town Board" and "Block A", but not "Ward Peeters" or "Tom Board".
	phrased := s != telling && (p.first&homonym != 0 && p.second&filler != 0 || p.homonyms > 1 || lettered.MatchString(name))
	// "St Mary's PCC" among names without a word in capitals, and "Les Tilleuls" among names with a title.
	odd = odd || s == telling && h.isException(h.shapes[s]) && acronym.MatchString(name) ||
		titleOf(name) == "" && h.isMinority(h.total-h.titled)
	switch {
	case odd && s == oneWord && utf8.RuneCountInString(name) > mononymLimit:
		return true
	case !c.numbered && h.isMinority(h.total-h.numbered), odd && s == sentence:
		return true
	case odd && p.has(homonym) && p.unknown == 0: // "Bureau"
		return true
	case sparse:
		return leads || odd || phrased
	}
	return (odd || phrased) && (leads || hasHeadings)
}

// judge finds the candidates that name nobody, and those that may not. It leaves alone the names that are known.
func judge(candidates []candidate, known map[string]bool) {
	for i, c := range candidates {
		switch {
		case known[c.Name]:
			candidates[i].nobody, candidates[i].doubt = false, ""
		case c.nobody || namesNobody(c.Text):
			candidates[i].nobody = true
		case c.readsAsHeading():
			candidates[i].doubt = Heading
		}
	}
	h, hasHeadings := habitsOf(candidates), slices.ContainsFunc(candidates, candidate.isHeading)
	if 2*h.afterBlank > h.total { // the list is double-spaced
		for i := range candidates {
			candidates[i].afterBlank = false
		}
	}
	isOpen := func(c candidate) bool { return !c.nobody && c.doubt == "" && !c.hasAddress() && !known[c.Name] }
	for i, c := range candidates {
		leads := i == 0 || c.afterBlank || candidates[i-1].isHeading() && !c.numbered && c.lone
		if isOpen(c) && h.standsOut(c, leads, hasHeadings) {
			candidates[i].doubt, hasHeadings = Heading, true
		}
	}
	for _, i := range headingPositions(candidates) {
		if c := candidates[i]; isOpen(c) && !c.echo && !c.numbered && !c.wide && shapeOf(c.Name) != telling {
			candidates[i].doubt = Heading
		}
	}
}

// headingPositions returns the indices at which a heading is likely, even if it reads like a name: in a few lines that
// are set apart at the top, and at the start of a paragraph if most paragraphs start with one.
func headingPositions(candidates []candidate) (indices []int) {
	top := slices.IndexFunc(candidates, func(c candidate) bool { return c.afterBlank || c.isHeading() })
	if top <= titleLimit && len(candidates)-top >= patternMinimum {
		for i := range top {
			indices = append(indices, i)
		}
	}
	var starts []int
	headed := 0
	for start, end := 0, 1; end <= len(candidates); end++ {
		if end < len(candidates) && !candidates[end].afterBlank {
			continue
		}
		// Neither a title on its own nor the heading of the column says how the sections start.
		c := candidates[start]
		if end-start > 1 && !candidates[end-1].isHeading() && !isHeading(c.Text, familyNames) {
			if starts = append(starts, start); c.isHeading() {
				headed++
			}
		}
		start = end
	}
	if headed > 0 && 2*headed >= len(starts) {
		indices = append(indices, starts...)
	}
	return indices
}
