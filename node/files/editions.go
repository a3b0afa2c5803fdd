package files

import "strings"

// A host's corrections never change the original of a transcript or of minutes. They are files of their own, whose
// group is the original's with a suffix.

// Edition is a version of a document.
type Edition string

const (
	Original Edition = ""
	Edited   Edition = "edited"
	Approved Edition = "approved" // a copy of the Edited edition, or else of the Original
)

// Of returns the group of this edition. group may be that of any edition.
func (e Edition) Of(group string) string {
	if own := EditionOf(group); own != Original {
		group = strings.TrimSuffix(group, "_"+string(own))
	}
	if e == Original {
		return group
	}
	return group + "_" + string(e)
}

// EditionOf returns the edition whose group this is.
func EditionOf(group string) Edition {
	for _, e := range []Edition{Edited, Approved} {
		if strings.HasSuffix(group, "_"+string(e)) {
			return e
		}
	}
	return Original
}
