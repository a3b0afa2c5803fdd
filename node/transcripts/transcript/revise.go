package transcript

import (
	"cmp"
	"fmt"
	"slices"

	"maille/node/document"
)

const (
	// maxNameSize is that of the names that a node stores, in bytes.
	maxNameSize = 256
	// maxExtension is how far a revision can reach beyond the last segment, for speech that the transcription missed.
	maxExtension Seconds = 3600
	// maxRevisedSize stops insertions well before a node could no longer read the JSON file, in bytes. It fits about 50
	// hours of conversation.
	maxRevisedSize = 16 << 20
)

var errName = fmt.Errorf("a name must have 1 to %d bytes", maxNameSize)

// Revision is all that a host has changed in a transcript. Its indexes refer to the segments before the revision.
//
// A split is a Change that shortens a segment and an Insertion with the rest. A merge is a Change that extends one
// segment and a Change that marks the other as Merged.
type Revision struct {
	// Renames apply first, and simultaneously. The names in Changes and Insertions are thus the final ones.
	Renames    []Rename
	Changes    []Change
	Insertions []Insertion
}

// Rename names the speaker of all segments with the Label From. Speakers who get the same name become one.
type Rename struct{ From, To string }

// Change is a Correction that can also move a segment's end.
type Change struct {
	Correction
	End *Seconds
	// Merged removes the segment, even a gap, because its words are now in another. The other fields are ignored.
	Merged bool
}

// Insertion adds a segment, unless its text is empty.
type Insertion struct {
	// Before is the index of the segment that follows, or the number of segments. It orders those with the same start.
	Before int
	// Source is the index of the segment from which the words were split, whose utterance and language they keep.
	Source     *int
	Start, End Seconds
	Name, Text string
}

// Revise applies the whole revision, or nothing. The segments stay in the order of their start times.
func (d *Document) Revise(r Revision) error {
	e := newEditor(d.Segments)
	if err := e.rename(r.Renames); err != nil {
		return err
	}
	for _, in := range r.Insertions { // first, because a change can replace the speaker of a source
		if err := e.insert(in); err != nil {
			return fmt.Errorf("cannot insert before segment %d: %w", in.Before, err)
		}
	}
	for _, c := range r.Changes {
		if err := e.change(c); err != nil {
			return fmt.Errorf("cannot change segment %d: %w", c.Index, err)
		}
	}
	revised := *d
	revised.Segments = e.result()
	if len(r.Insertions) > 0 && len(revised.JSON()) > maxRevisedSize {
		return fmt.Errorf("cannot insert segments: the transcript would exceed %d MiB", maxRevisedSize>>20)
	}
	*d = revised
	return nil
}

// editor holds a revision in progress.
type editor struct {
	segments    []Segment
	removed     map[int]bool
	inserted    map[int][]Segment  // by Insertion.Before
	numbered    map[string]Segment // one segment of each numbered voice, by Label
	first, last Seconds            // the range of valid times
}

func newEditor(segments []Segment) *editor {
	e := &editor{
		segments: slices.Clone(segments), last: maxExtension,
		removed: make(map[int]bool), inserted: make(map[int][]Segment), numbered: make(map[string]Segment),
	}
	for _, s := range segments {
		e.first, e.last = min(e.first, s.Start), max(e.last, s.End+maxExtension)
		if s.Speaker != "" {
			e.numbered[s.Label()] = s
		}
	}
	return e
}

func (e *editor) rename(renames []Rename) error {
	names, found := make(map[string]string), make(map[string]bool)
	for _, r := range renames {
		if len(r.To) > 2*maxNameSize { // it is read again for each of the speaker's segments
			return errName
		}
		names[r.From] = r.To
	}
	for i, s := range e.segments {
		name, renamed := names[s.Label()]
		if !renamed {
			continue
		}
		found[s.Label()] = true
		if err := e.attribute(&e.segments[i], name); err != nil {
			return fmt.Errorf("cannot rename %q: %w", s.Label(), err)
		}
	}
	for _, r := range renames {
		if !found[r.From] {
			return fmt.Errorf("the transcript has no speaker %.50q", r.From)
		}
	}
	return nil
}

// attribute gives a segment to the speaker with the given label.
func (e *editor) attribute(s *Segment, label string) error {
	name := document.Line(label, len(label))
	voice, isNumbered := e.numbered[label]
	switch {
	case name != "" && (label == s.Label() || name == s.Label()):
	case isNumbered: // as a name, "Hall (2)" would be listed as a participant beside "Hall"
		s.Identity, s.Name, s.Speaker, s.Voice = voice.Identity, voice.Name, voice.Speaker, voice.Voice
	case name == "" || len(name) > maxNameSize:
		return errName
	default:
		s.Identity, s.Name, s.Speaker, s.Voice = "", name, "", ""
	}
	return nil
}

// fill sets the speaker and the words of a segment. A gap stays marked until it has words.
func (e *editor) fill(s *Segment, label, text string) error {
	s.Text = document.Line(text, len(text))
	s.Missing = s.Missing && s.Text == ""
	if len(s.Text) > maxLineSize {
		return fmt.Errorf("a text must have at most %d bytes", maxLineSize)
	}
	return e.attribute(s, label)
}

// place sets the times of a segment, in whole milliseconds like those of New.
func (e *editor) place(s *Segment, start, end Seconds) error {
	if start < e.first || end < start || end > e.last {
		return fmt.Errorf("%g s to %g s is not an interval between %g s and %g s", start, end, e.first, e.last)
	}
	s.Start, s.End = Seconds(start.milliseconds())/1000, Seconds(end.milliseconds())/1000
	return nil
}

func (e *editor) checkIndex(i int) error {
	if i < 0 || i >= len(e.segments) {
		return fmt.Errorf("the transcript has no segment %d", i)
	}
	return nil
}

func (e *editor) change(c Change) error {
	if err := e.checkIndex(c.Index); err != nil {
		return err
	}
	if c.Merged {
		e.removed[c.Index] = true
		return nil
	}
	s := &e.segments[c.Index]
	if err := e.fill(s, c.Name, c.Text); err != nil {
		return err
	}
	e.removed[c.Index] = s.Text == "" && !s.Missing
	if c.End == nil {
		return nil
	}
	return e.place(s, s.Start, *c.End)
}

func (e *editor) insert(in Insertion) error {
	if in.Before < 0 || in.Before > len(e.segments) {
		return fmt.Errorf("the transcript has %d segments", len(e.segments))
	}
	var s Segment
	if in.Source != nil {
		if err := e.checkIndex(*in.Source); err != nil {
			return err
		}
		s = e.segments[*in.Source]
	}
	if err := cmp.Or(e.fill(&s, in.Name, in.Text), e.place(&s, in.Start, in.End)); err != nil {
		return err
	}
	if s.Text != "" {
		e.inserted[in.Before] = append(e.inserted[in.Before], s)
	}
	return nil
}

func (e *editor) result() []Segment {
	out := []Segment{}
	for i, s := range e.segments {
		out = append(out, e.inserted[i]...)
		if !e.removed[i] {
			out = append(out, s)
		}
	}
	out = append(out, e.inserted[len(e.segments)]...)
	slices.SortStableFunc(out, func(a, b Segment) int { return cmp.Compare(a.Start, b.Start) })
	return out
}
