package transcript

import (
	"fmt"
	"slices"

	"maille/node/transcribe/plaintext"
)

// maxNameSize is that of the names that a node stores, in bytes.
const maxNameSize = 256

// Correction replaces the speaker and the words of a segment. Empty words remove it.
type Correction struct {
	Index      int
	Name, Text string
}

// Correct applies all corrections, or none.
func (d *Document) Correct(corrections []Correction) error {
	segments, removed := slices.Clone(d.Segments), make(map[int]bool)
	for _, c := range corrections {
		name, text := plaintext.Line(c.Name, len(c.Name)), plaintext.Line(c.Text, len(c.Text))
		switch {
		case c.Index < 0 || c.Index >= len(segments):
			return fmt.Errorf("the transcript has no segment %d", c.Index)
		case name == "" || len(name) > maxNameSize || len(text) > maxLineSize:
			return fmt.Errorf("segment %d needs a name of 1 to %d bytes, and a text of at most %d",
				c.Index, maxNameSize, maxLineSize)
		}
		s := &segments[c.Index]
		if name != s.Label() {
			s.Identity, s.Name, s.Speaker, s.Voice = "", name, "", ""
		}
		removed[c.Index] = text == "" && !s.Missing // a gap stays marked until it is filled
		s.Text, s.Missing = text, s.Missing && text == ""
	}
	d.Segments = []Segment{}
	for i, s := range segments {
		if !removed[i] {
			d.Segments = append(d.Segments, s)
		}
	}
	return nil
}

// Approve marks the transcript as read by a host, and removes the identifiers that its readers have no use for.
func (d *Document) Approve() {
	d.Approved, d.NoSpeech = true, nil
	for i := range d.Segments {
		d.Segments[i].Identity, d.Segments[i].Voice = "", ""
	}
}

// Speakers returns the speakers' names, in order of appearance.
func (d *Document) Speakers() (names []string) {
	seen := make(map[string]bool)
	for _, s := range d.Segments {
		if !seen[s.Name] {
			names, seen[s.Name] = append(names, s.Name), true
		}
	}
	return names
}
