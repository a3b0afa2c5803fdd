package whip

import (
	"net/http"
	"slices"
	"strings"

	"maille/node/rtc/sdp"
)

// fragmentType is the media type of an SDP fragment with ICE credentials and candidates (RFC 8840
// section 9).
const fragmentType = "application/trickle-ice-sdpfrag"

// fragment holds the client's ICE credentials from a PATCH request. Candidates are syntax-checked and discarded: as an
// ICE-lite agent, the node only responds to the client's connectivity checks and never initiates any.
type fragment struct{ ufrag, pwd string }

func parseFragment(text string) (f fragment, err error) {
	for line := range strings.SplitSeq(text, "\n") {
		line = strings.TrimSuffix(line, "\r")
		key, value, _ := strings.Cut(line, ":")
		switch {
		case line == "":
		case len(line) < 2 || line[1] != '=' || strings.ContainsFunc(line, func(r rune) bool { return r < ' ' || r == 0x7f }):
			return f, refuse(http.StatusBadRequest, "the body is not an SDP fragment: every line must have a form like a=ice-ufrag:...")
		case key == "a=ice-ufrag":
			f.ufrag = value
		case key == "a=ice-pwd":
			f.pwd = value
		}
	}
	// RFC 8839 section 5.4: the ufrag has 4 to 256 characters and the password 22 to 256.
	if n, m := len(f.ufrag), len(f.pwd); f != (fragment{}) && (n < 4 || n > 256 || m < 22 || m > 256) {
		return f, refuse(http.StatusBadRequest, "the fragment needs both a=ice-ufrag and a=ice-pwd, of at least 4 and 22 characters respectively")
	}
	return f, nil
}

// restart turns the offer into an ICE restart with the client's new credentials. Everything else that was negotiated is
// unchanged (RFC 9725 section 4.3.3).
func (o *offer) restart(f fragment) {
	for _, s := range append([]*sdp.Section{&o.sdp.Session}, o.sdp.Sections...) {
		replaceLines(s, "a=ice-ufrag", f.ufrag)
		replaceLines(s, "a=ice-pwd", f.pwd)
	}
	o.sdp.Ufrag = f.ufrag
}

// replaceLines replaces a section's lines with the given key, if it has any. It leaves only one, so that an offer that
// repeats the line does not multiply the value.
func replaceLines(s *sdp.Section, key, value string) {
	matches := func(l sdp.Line) bool { return l.Key == key }
	if i := slices.IndexFunc(s.Lines, matches); i >= 0 {
		// Sections that repeat one another share their lines.
		s.Lines = slices.Insert(slices.DeleteFunc(slices.Clone(s.Lines), matches), i, sdp.Line{Key: key, Value: value})
	}
}

// answerFragment extracts the response to an ICE restart from the node's answer: the ICE options, credentials and
// candidates, which are the same in every media section.
func answerFragment(answer *sdp.Description) string {
	var out strings.Builder
	put := func(s *sdp.Section, keys ...string) {
		for _, l := range s.Lines {
			for _, key := range keys {
				if l.Key == key && l.Value == "" {
					out.WriteString(key + "\r\n")
				} else if l.Key == key {
					out.WriteString(key + ":" + l.Value + "\r\n")
				}
			}
		}
	}
	put(&answer.Session, "a=ice-lite", "a=ice-options", "a=group")
	if len(answer.Sections) > 0 {
		s := answer.Sections[0]
		out.WriteString("m=" + s.Kind + " " + s.Port + " " + s.Proto + " " + strings.Join(s.Formats, " ") + "\r\n")
		put(s, "a=mid")
		put(s, "a=ice-ufrag", "a=ice-pwd", "a=candidate", "a=end-of-candidates")
	}
	return out.String()
}
