package sdp

import (
	"cmp"
	"strings"
)

// In a large meeting, a browser's description has hundreds of receive-only media sections that differ only in their mid
// and, in Firefox, in the RTCP SSRC. Check parses the first one and compares the others with its text, which is a
// hundred times faster.

const (
	// maxTemplates is how many templates a section is compared with. Chromium needs about three per
	// kind: new, idle and in use. Sections in use need one template for each codec in the room.
	maxTemplates = 16
	// maxVariableSize limits the length of the variable part of a line, in bytes. Sections with longer values are
	// parsed in full.
	maxVariableSize = 128
)

// Template returns the earlier section of the description that s repeats, or s itself. Sections with the
// same template have the same codecs, header extensions and direction. They share its Formats, Lines and
// Sources, which must not be modified.
func (s *Section) Template() *Section { return cmp.Or(s.template, s) }

type template struct {
	section *Section
	// literals are the fixed parts of the section's text: everything except the value of its a=mid line and of the
	// following a=ssrc line, if any.
	literals []string
}

// templates are the most recent distinct sections of one description.
type templates []template

// add remembers a section that was parsed from text, unless the client sends in it.
func (t *templates) add(s *Section, text string) {
	before, mid, rest, ok := cutValue(text, "\na=mid:")
	if s.directionSends() || !ok || strings.Contains(rest, "\na=mid") || mid != s.Mid {
		return
	}
	literals := []string{before, rest}
	if between, _, after, ok := cutValue(rest, "\na=ssrc:"); ok {
		literals = []string{before, between, after}
	}
	if len(*t) == maxTemplates {
		*t = (*t)[1:]
	}
	*t = append(*t, template{s, literals})
}

// cut returns the first section of text and the remaining text, if that section matches a template. Otherwise it
// returns nil and text.
func (t templates) cut(text string) (s *Section, rest string) {
	for _, one := range t {
		if mid, rest, ok := one.match(text); ok {
			repeated := *one.section
			repeated.Mid, repeated.template = strings.Clone(mid), one.section
			return &repeated, rest
		}
	}
	return nil, text
}

func (t template) match(text string) (mid, rest string, ok bool) {
	for i, literal := range t.literals {
		if i > 0 {
			end := strings.IndexAny(text[:min(len(text), maxVariableSize)], "\r\n")
			if end < 0 || hasControl(text[:end]) {
				return "", "", false
			}
			if i == 1 {
				mid = text[:end]
			}
			text = text[end:]
		}
		if text, ok = strings.CutPrefix(text, literal); !ok {
			return "", "", false
		}
	}
	return mid, text, text == "" || strings.HasPrefix(text, "m=")
}

// cutValue splits text around the value that extends from the first occurrence of key to the end of that line.
func cutValue(text, key string) (before, value, after string, ok bool) {
	_, rest, found := strings.Cut(text, key)
	end := strings.IndexAny(rest, "\r\n")
	if !found || end < 0 {
		return "", "", "", false
	}
	return text[:len(text)-len(rest)], rest[:end], rest[end:], true
}
