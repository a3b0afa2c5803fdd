package transcript

// Correction replaces the speaker and the words of a segment. Empty words remove it.
type Correction struct {
	Index      int
	Name, Text string
}

// Correct applies all corrections, or none.
func (d *Document) Correct(corrections []Correction) error {
	var r Revision
	for _, c := range corrections {
		r.Changes = append(r.Changes, Change{Correction: c})
	}
	return d.Revise(r)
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
