package sdp

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Values of a=setup, which assigns the DTLS roles (RFC 8842 section 5). The active side is the DTLS client.
const (
	Active  = "active"
	Passive = "passive"
	ActPass = "actpass"
)

// Transport holds the ICE, DTLS and SCTP parameters that all sections of a description share.
type Transport struct {
	Ufrag, Password string
	Fingerprint     string // hash function and value: "sha-256 0A:1B:..."
	Setup           string
	// Data is true if a data section is open, and MaxMessage is then the largest message that the author accepts, in bytes.
	Data       bool
	MaxMessage uint32
	// MixedExtensions is a=extmap-allow-mixed. Without it, a client omits header extensions longer than 16 bytes,
	// including the layer information that receivers need for an AV1 SVC stream.
	MixedExtensions bool
}

// Transport returns the transport parameters of a client's description. They contain no candidates, because an ICE-lite
// node never initiates checks. The error is ErrRefused.
func (d *Description) Transport() (Transport, error) {
	// The attributes that bundled sections share are in the tagged section (RFC 8843 section 7) or at session level.
	tagged := d.Tagged()
	value := func(key string) string { return strings.TrimSpace(cmp.Or(tagged.value(key), d.Session.value(key))) }
	t := Transport{
		Ufrag: value("a=ice-ufrag"), Password: value("a=ice-pwd"), Setup: value("a=setup"),
		Fingerprint:     cmp.Or(tagged.fingerprint(), d.Session.fingerprint()),
		MixedExtensions: d.Session.has("a=extmap-allow-mixed"),
	}
	for _, s := range d.Sections {
		if s.Open && s.Kind == "application" {
			size, _ := strconv.ParseUint(s.value("a=max-message-size"), 10, 32)
			t.Data, t.MaxMessage = true, cmp.Or(uint32(size), math.MaxUint16) // RFC 8841 section 6.1
		}
	}
	if t.Ufrag == "" || t.Password == "" || t.Fingerprint == "" {
		return t, Refuse("the first bundled m-line lacks a=ice-ufrag, a=ice-pwd or a=fingerprint")
	}
	return t, nil
}

func (s *Section) fingerprint() string {
	for _, l := range s.Lines {
		if l.isUsableFingerprint() {
			return strings.TrimSpace(l.Value)
		}
	}
	return ""
}

// Origin identifies a description (RFC 8866 section 5.2). The version must increase with each one.
type Origin struct{ ID, Version uint64 }

// Bundle returns the node's description with the given sections, which come from NewSection and Rejected. It adds the
// transport attributes to them.
func Bundle(o Origin, t Transport, hosts Hosts, sections []*Section) *Description {
	group := []string{"BUNDLE"}
	common := []Line{{"a=setup", t.Setup}, {"a=ice-ufrag", t.Ufrag}, {"a=ice-pwd", t.Password}}
	candidates := hosts.candidates()
	for _, s := range sections {
		if s.Port == "0" {
			continue
		}
		group = append(group, s.Mid)
		if s.Kind == "application" {
			s.Proto, s.Formats = "UDP/DTLS/SCTP", []string{"webrtc-datachannel"}
			s.Lines = append(s.Lines, Line{"a=sendrecv", ""}, Line{"a=sctp-port", "5000"}, Line{"a=max-message-size", fmt.Sprint(t.MaxMessage)})
		}
		s.Lines = append(append(s.Lines, common...), candidates...)
		candidates = nil
	}
	d := &Description{Sections: sections, Ufrag: t.Ufrag}
	d.Session.Lines = []Line{
		{"v", "0"},
		{"o", fmt.Sprintf("- %d %d IN IP4 0.0.0.0", o.ID, o.Version)},
		{"s", "-"},
		{"t", "0 0"},
		{"a=msid-semantic", "WMS *"},
		{"a=fingerprint", t.Fingerprint},
		{"a=ice-lite", ""},
	}
	if t.MixedExtensions {
		d.Session.Add("a=extmap-allow-mixed", "")
	}
	d.Session.Add("a=group", strings.Join(group, " "))
	return d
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
//
// An idle section gets a static payload type instead. livekit-client copies the format parameters of an m-line without
// a transceiver to those in which it receives, and Chromium refuses the result if they are missing or outdated.
func (s *Section) Rejected() *Section {
	out := &Section{Kind: s.Kind, Port: "0", Proto: s.Proto, Formats: s.Formats, Mid: s.Mid}
	out.Lines = []Line{{"c", "IN IP4 0.0.0.0"}, {"a=mid", s.Mid}, {"a=inactive", ""}}
	if s.Idle() {
		out.Formats = []string{"0"}
	} else {
		out.Lines = append(out.Lines, s.lines("a=rtpmap", "a=fmtp")...)
	}
	return out
}

func (s *Section) Add(key, value string) { s.Lines = append(s.Lines, Line{key, value}) }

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
