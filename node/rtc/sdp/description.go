// Package sdp reads and writes session descriptions (RFC 8866).
//
// Check limits and validates a client's description before any other code reads it. Package rtc negotiates the media
// sections, and the transport that they share (see Transport and Bundle).
package sdp

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Description is a session description. Directions are from its author's point of view: Sends is true where the author
// sends.
type Description struct {
	Session  Section // the lines before the first m-line
	Sections []*Section
	Ufrag    string   // the session's ICE username fragment
	tagged   *Section // see Tagged
}

type Section struct {
	Kind        string // "audio", "video", "application"
	Port, Proto string
	Formats     []string
	Lines       []Line

	// The following fields are derived from Lines during parsing.
	Mid          string
	TrackID      string   // from a=msid; empty if there is none
	Rids         []string // rids of the simulcast encodings that are sent
	Sources      []Source
	Sends, Takes bool // whether media is sent and received in the section
	Open         bool // not rejected, and part of the bundle
	direction    string
	template     *Section // the earlier section that this one repeats; see Template
}

// Line is one SDP line. The key of an attribute includes its name ("a=mid"). For other lines, the key is the type
// ("c").
type Line struct{ Key, Value string }

// Source is an RTP stream that a section declares.
type Source struct {
	SSRC, Repair uint32 // Repair is the RTX SSRC, or 0 if there is none
}

// Parse parses a description and skips malformed lines. Use Check or CheckFormer for a description from a client.
func Parse(text string) *Description {
	session, text := cutSession(text)
	d := &Description{Session: *parseSection(session, "")}
	for text != "" {
		var section string
		section, text = cutSection(text)
		d.Sections = append(d.Sections, parseSection(section, d.Session.direction))
	}
	d.resolve()
	return d
}

// cutSession returns the lines before the first m-line, and the rest.
func cutSession(text string) (session, rest string) {
	if strings.HasPrefix(text, "m=") {
		return "", text
	}
	return cutSection(text)
}

// cutSection splits text before the next m-line.
func cutSection(text string) (section, rest string) {
	if i := strings.Index(text, "\nm="); i >= 0 {
		return text[:i+1], text[i+1:]
	}
	return text, ""
}

// parseSection reads the session's lines or one media section. direction is the session's default.
func parseSection(text, direction string) *Section {
	s := &Section{direction: direction, Lines: make([]Line, 0, strings.Count(text, "\n"))}
	for line := range strings.SplitSeq(text, "\n") {
		line = strings.TrimSuffix(line, "\r")
		key, value, ok := strings.Cut(line, "=")
		switch {
		case !ok:
			continue
		case key == "m":
			if f := strings.Fields(value); len(f) > 3 {
				s.Kind, s.Port, s.Proto, s.Formats = f[0], f[1], f[2], f[3:]
			}
			continue
		case key == "a":
			key, value, _ = strings.Cut(line, ":")
			s.read(key, value)
		}
		s.Lines = append(s.Lines, Line{key, value})
	}
	return s
}

// resolve sets the fields that depend on more than one section.
func (d *Description) resolve() {
	groups := d.Session.lines("a=group")
	bundled := make(map[string]bool, len(d.Sections))
	tag := ""
	for _, l := range groups {
		_, mids, _ := strings.Cut(l.Value, " ")
		for mid := range strings.FieldsSeq(mids) {
			bundled[mid], tag = true, cmp.Or(tag, mid)
		}
	}
	for i, s := range d.Sections {
		// Port 0 rejects a section, unless it shares the port of another (RFC 9143 section 6).
		if s.Port == "0" && !s.has("a=bundle-only") {
			continue
		}
		s.Open = i == 0 && len(groups) == 0 || bundled[s.Mid]
		if s.Open && (d.tagged == nil || s.Mid == tag && s.has("a=ice-ufrag")) {
			d.tagged = s
		}
		if s.Kind != "application" {
			s.Sends = s.directionSends()
			s.Takes = s.direction != "a=sendonly" && s.direction != "a=inactive"
		}
	}
	d.Ufrag = cmp.Or(d.Tagged().value("a=ice-ufrag"), d.Session.value("a=ice-ufrag"))
}

// Tagged returns the section whose transport the bundle uses, or an empty section if none is open. It is the first one
// that a=group:BUNDLE lists (RFC 9143 section 7.2.1), which is no longer the first m-line once that has been recycled.
func (d *Description) Tagged() *Section { return cmp.Or(d.tagged, new(Section)) }

// Idle reports whether s is an audio or video section that is inactive or rejected.
func (s *Section) Idle() bool { return s.Kind != "application" && !s.Sends && !s.Takes }

func (s *Section) directionSends() bool {
	return s.direction != "a=recvonly" && s.direction != "a=inactive"
}

func (s *Section) read(key, value string) {
	switch key {
	case "a=sendrecv", "a=sendonly", "a=recvonly", "a=inactive":
		s.direction = key
	case "a=mid":
		s.Mid = value
	case "a=msid":
		if _, id, _ := strings.Cut(value, " "); s.TrackID == "" {
			s.TrackID, _, _ = strings.Cut(strings.TrimSpace(id), " ")
		}
	case "a=rid":
		if id, direction, _ := strings.Cut(value, " "); strings.HasPrefix(direction, "send") {
			s.Rids = append(s.Rids, id)
		}
	case "a=ssrc": // RFC 5576 section 4.1: <ssrc> <attribute>
		id, _, _ := strings.Cut(value, " ")
		s.source(id, "0")
	case "a=ssrc-group": // section 4.2: FID <ssrc> <ssrc of its retransmissions>
		if f := strings.Fields(value); len(f) == 3 && f[0] == "FID" {
			s.source(f[1], f[2])
		}
	}
}

// source adds a stream. An ssrc-group line may appear before or after the ssrc lines of its two streams.
func (s *Section) source(id, repairID string) {
	ssrc, err := strconv.ParseUint(id, 10, 32)
	repair, err2 := strconv.ParseUint(repairID, 10, 32)
	if err != nil || err2 != nil || ssrc == 0 {
		return
	}
	one := Source{SSRC: uint32(ssrc), Repair: uint32(repair)}
	known := func(have Source) bool {
		return have.SSRC == one.SSRC || have.Repair == one.SSRC || one.Repair != 0 && have.SSRC == one.Repair
	}
	if one.Repair != 0 {
		s.Sources = slices.DeleteFunc(s.Sources, known)
	}
	if !slices.ContainsFunc(s.Sources, known) {
		s.Sources = append(s.Sources, one)
	}
}

// Section returns the section with the given mid, or an empty section if there is none.
func (d *Description) Section(mid string) *Section {
	if i := slices.IndexFunc(d.Sections, func(s *Section) bool { return s.Mid == mid }); i >= 0 {
		return d.Sections[i]
	}
	return new(Section)
}

func (s *Section) has(key string) bool { return len(s.lines(key)) > 0 }

// value returns the value of the first line with the given key, or "" if there is none.
func (s *Section) value(key string) string {
	if i := slices.IndexFunc(s.Lines, func(l Line) bool { return l.Key == key }); i >= 0 {
		return s.Lines[i].Value
	}
	return ""
}

func (d *Description) String() string {
	size := 0
	d.write(func(text string) { size += len(text) })
	var out strings.Builder
	out.Grow(size)
	d.write(func(text string) { out.WriteString(text) })
	return out.String()
}

func (d *Description) write(put func(string)) {
	d.Session.write(put)
	for _, s := range d.Sections {
		for _, text := range [...]string{"m=", s.Kind, " ", s.Port, " ", s.Proto} {
			put(text)
		}
		for _, format := range s.Formats {
			put(" ")
			put(format)
		}
		put("\r\n")
		s.write(put)
	}
}

func (s *Section) write(put func(string)) {
	for _, l := range s.Lines {
		switch {
		case l.Key == blockKey:
			put(l.Value)
			continue
		case l.Key == "a=mid" && s.template != nil:
			l.Value = s.Mid
		}
		put(l.Key)
		switch {
		case !strings.HasPrefix(l.Key, "a="):
			put("=")
		case l.Value != "":
			put(":")
		}
		put(l.Value)
		put("\r\n")
	}
}

// Block holds payload formats and their attribute lines in serialized form, so that many media sections can reuse them.
type Block struct {
	formats []string
	text    string
}

// blockKey marks a Line whose value is the text of a Block. It cannot occur in a parsed line.
const blockKey = "\n"

// Block serializes the section's formats and lines.
func (s *Section) Block() Block {
	var out strings.Builder
	s.write(func(text string) { out.WriteString(text) })
	return Block{s.Formats, out.String()}
}

// AddBlock sets the section's formats to those of the block, and appends the block's lines.
func (s *Section) AddBlock(b Block) {
	s.Formats = b.formats
	s.Add(blockKey, b.text)
}

// EncodingOf returns the encoding index for a rid, where 0 is the lowest resolution. LiveKit clients name the encodings
// q, h and f. Other clients list them from lowest to highest.
func (s *Section) EncodingOf(rid string) (encoding uint8, ok bool) {
	names := s.Rids
	if !slices.ContainsFunc(names, func(r string) bool { return r != "q" && r != "h" && r != "f" }) {
		names = []string{"q", "h", "f"}
	}
	i := slices.Index(names, rid)
	return uint8(max(i, 0)), i >= 0 || rid == ""
}
