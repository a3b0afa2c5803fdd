package sdp

import (
	"slices"
	"strconv"
	"strings"
)

// pion only negotiates the transport: ICE, DTLS and SCTP. It receives a client's description without the media sections
// (see Transport), and the sections that package rtc writes are then added to pion's own description (see Bundle).

// Transport returns a description with a single data section, which is rejected if the client has no data channels. It
// contains no candidates, because an ICE-lite node never initiates checks. It keeps a=extmap-allow-mixed, which pion
// echoes in the answer. Without that attribute, a client omits header extensions longer than 16 bytes, including the
// layer information that receivers need for an AV1 SVC stream.
func (d *Description) Transport() *Description {
	one := &Section{Kind: "application", Port: "0", Proto: "UDP/DTLS/SCTP", Formats: []string{"webrtc-datachannel"}}
	// The attributes that bundled sections share are in the first section (RFC 8843 section 7) or at session level.
	keys := []string{"a=ice-ufrag", "a=ice-pwd", "a=ice-options", "a=fingerprint", "a=setup"}
	var common, data []Line
	for _, s := range d.Sections {
		if s.Open && common == nil {
			common = append(s.lines(keys...), d.Session.lines(keys...)...)
		}
		if s.Open && s.Kind == one.Kind {
			one.Port, data = "9", s.lines("a=sctp-port", "a=max-message-size")
		}
	}
	if i := slices.Index(common, Line{"a=setup", "actpass"}); i >= 0 {
		common[i].Value = "active" // make the node the DTLS server, which chooses the SRTP profile
	}
	one.Lines = slices.Concat([]Line{{"c", "IN IP4 0.0.0.0"}, {"a=mid", "0"}}, common, data)
	out := &Description{Session: Section{Lines: d.Session.lines("v", "o", "s", "t", "a=extmap-allow-mixed")}, Sections: []*Section{one}}
	out.Session.Add("a=group", "BUNDLE 0")
	return out
}

// Bundle replaces the single section of pion's description with the given sections, which come from NewSection and
// Rejected, and copies the transport attributes into them.
func (d *Description) Bundle(sections []*Section) {
	one, group := d.Sections[0], []string{"BUNDLE"}
	common, candidates := one.lines("a=setup", "a=ice-ufrag", "a=ice-pwd"), one.lines("a=candidate", "a=end-of-candidates")
	for _, s := range sections {
		if s.Port == "0" {
			continue
		}
		group = append(group, s.Mid)
		if s.Kind == one.Kind {
			s.Proto, s.Formats = one.Proto, one.Formats
			s.Lines = append(s.Lines, one.lines("a=sendrecv", "a=sctp-port", "a=max-message-size")...)
		}
		s.Lines = append(append(s.Lines, common...), candidates...)
		candidates = nil
	}
	d.Sections = sections
	d.Session.set("a=group", strings.Join(group, " "))
}

// NewSection returns a new section for the node's description.
func NewSection(kind, mid string) *Section {
	const typicalLines = 14 // for a video section with a track and a Block
	s := &Section{Kind: kind, Port: "9", Proto: "UDP/TLS/RTP/SAVPF", Mid: mid, Lines: make([]Line, 0, typicalLines)}
	s.Add("c", "IN IP4 0.0.0.0")
	s.Add("a=mid", mid)
	return s
}

// UplinkBitrate is the bitrate allowed in the first answer, in kbit/s. It is more than any browser sends.
const UplinkBitrate = 20_000

// AllowBitrate sets the bitrate that an answer allows for the client's video, in kbit/s (b=AS, RFC 8866 section 5.8).
// It must increase with each answer, because that makes libwebrtc probe its uplink (ProbeController::SetBitrates).
// Otherwise libwebrtc raises its estimate by only 8% per second, and a screen share that starts after a failed initial
// probe is blurry for half a minute.
func (s *Section) AllowBitrate(kbits int) {
	s.Lines = slices.Insert(s.Lines, 1, Line{"b", "AS:" + strconv.Itoa(kbits)})
}

// Rejected returns the answer that rejects an offered section with port 0 (RFC 3264 section 6). It copies the formats,
// because an m-line needs at least one.
func (s *Section) Rejected() *Section {
	out := &Section{Kind: s.Kind, Port: "0", Proto: s.Proto, Formats: s.Formats, Mid: s.Mid}
	out.Lines = append([]Line{{"c", "IN IP4 0.0.0.0"}, {"a=mid", s.Mid}, {"a=inactive", ""}}, s.lines("a=rtpmap")...)
	return out
}

func (s *Section) Add(key, value string) { s.Lines = append(s.Lines, Line{key, value}) }

func (s *Section) set(key, value string) {
	if i := slices.IndexFunc(s.Lines, func(l Line) bool { return l.Key == key }); i >= 0 {
		s.Lines[i].Value = value
	}
}

func (s *Section) lines(keys ...string) (out []Line) {
	for _, l := range s.Lines {
		if slices.Contains(keys, l.Key) {
			out = append(out, l)
		}
	}
	return out
}

// Extensions returns the ids of the section's header extensions, by URI.
func (s *Section) Extensions() map[string]uint8 {
	out := make(map[string]uint8)
	for _, l := range s.lines("a=extmap") {
		first, rest, _ := strings.Cut(l.Value, " ")
		id, _, _ := strings.Cut(first, "/") // "3/sendonly"
		uri, _, _ := strings.Cut(rest, " ")
		if n, err := strconv.ParseUint(id, 10, 8); err == nil {
			out[uri] = uint8(n)
		}
	}
	return out
}
