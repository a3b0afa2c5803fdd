package sdp

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"maille/relay"
)

// Limits on a client's description. Checking a description that reaches all of them takes about 10 ms of CPU time per
// MB.
const (
	// MaxOfferSections limits the m-lines that a client uses for its own tracks and for data at one time.
	MaxOfferSections = 32
	// MaxIdleSections limits the additional m-lines that unpublished tracks leave behind. Browsers recycle them. A
	// client that does not, such as pion, can share its screen with audio 256 times.
	MaxIdleSections = 512
	// MaxSectionsPerKind limits the audio tracks that a client receives, and separately the video tracks.
	// An m-line never changes its kind, so with one limit for both, cameras could use up the m-lines for audio.
	MaxSectionsPerKind = 512
	// MaxSections limits the m-lines in use: those for received audio and video, plus those for the client's own tracks
	// and for data.
	MaxSections = 2*MaxSectionsPerKind + MaxOfferSections
	// maxSectionBytes is four times what Chromium writes for a video section.
	maxSectionBytes = 24 << 10
	maxOfferBytes   = 256 << 10
	MaxAnswerBytes  = 4 << 20
	// maxLines limits the memory of a parsed description, in which even an empty line takes 32 bytes. Browsers' lines have
	// over 20 bytes on average.
	maxLines     = MaxAnswerBytes / 16
	maxLineBytes = 8 << 10 // a=group lists all mids
	MaxRids      = relay.MaxSpatial
	maxRidBytes  = 16
	// maxSources limits the a=ssrc and a=ssrc-group lines to twice the number needed for three encodings with RTX.
	maxSources     = 48
	maxFormats     = 64  // per section; browsers list up to 45
	maxCredentials = 256 // bytes of an ICE ufrag or password (RFC 8839 section 5.4)
)

type Bounds struct {
	Bytes, Sections int
	Sending         int // sections in which the client sends
	Idle            int // idle sections that are allowed in addition to Sections
}

var (
	AnswerBounds = Bounds{Bytes: MaxAnswerBytes, Sections: MaxSections, Sending: MaxSections}
	OfferBounds  = Bounds{Bytes: maxOfferBytes, Sections: MaxOfferSections, Sending: MaxOfferSections}
)

// Sentinel errors that callers can match. Package rtc re-exports them.
var (
	// ErrLimit means that the client exceeded a documented limit.
	ErrLimit = errors.New("rtc: over limit")
	// ErrRefused means that the input is well-formed but not acceptable.
	ErrRefused = errors.New("rtc: refused")
)

func Refuse(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrRefused}, args...)...)
}

// Limit returns an ErrLimit that names the exceeded limit.
func Limit(what string, got, maximum int) error {
	return fmt.Errorf("%w: %s: got %d, maximum is %d", ErrLimit, what, got, maximum)
}

// Check parses a client's description; the error is ErrLimit or ErrRefused.
func Check(text string, limits Bounds) (*Description, error) {
	if err := checkSize(text, limits.Bytes); err != nil {
		return nil, err
	}
	fingerprints := make(map[string]string)
	session, text := cutSession(text)
	s, err := checkSection(strings.Clone(session), "", fingerprints)
	if err != nil {
		return nil, err
	}
	d := &Description{Session: *s}
	var known templates
	for text != "" {
		if n := limits.Sections + limits.Idle; len(d.Sections) == n {
			return nil, Limit("SDP sections", n+1, n)
		}
		if s, text = known.cut(text); s == nil {
			var section string
			section, text = cutSection(text)
			section = strings.Clone(section) // so that the result does not retain all of text
			if s, err = checkSection(section, d.Session.direction, fingerprints); err != nil {
				return nil, err
			}
			known.add(s, section)
		}
		d.Sections = append(d.Sections, s)
	}
	d.resolve()
	switch {
	case len(d.Sections) == 0:
		return nil, Refuse("SDP has no m-lines")
	case len(fingerprints) == 0:
		return nil, Refuse("SDP has no fingerprint with sha-256, sha-384 or sha-512")
	}
	if err := d.checkSections(limits); err != nil {
		return nil, err
	}
	return d, nil
}

// CheckFormer parses a description that a client claims to have received from another node. It enforces only the limits
// on the cost of parsing. The error is ErrLimit or ErrRefused.
func CheckFormer(text string) (*Description, error) {
	if err := checkSize(text, MaxAnswerBytes); err != nil {
		return nil, err
	}
	section, rest := cutSession(text)
	for n := 0; ; n++ {
		if n > MaxSections+MaxIdleSections {
			return nil, Limit("SDP sections", n, MaxSections+MaxIdleSections)
		}
		if err := checkLines(section); err != nil {
			return nil, err
		}
		if rest == "" {
			return Parse(text), nil
		}
		section, rest = cutSection(rest)
	}
}

func checkSize(text string, maxBytes int) error {
	if len(text) > maxBytes {
		return Limit("SDP bytes", len(text), maxBytes)
	}
	if n := strings.Count(text, "\n"); n > maxLines {
		return Limit("SDP lines", n, maxLines)
	}
	return nil
}

// checkSection parses the session's lines or one media section.
func checkSection(text, direction string, fingerprints map[string]string) (*Section, error) {
	if err := checkLines(text); err != nil {
		return nil, err
	}
	s := parseSection(text, direction)
	for _, l := range s.Lines {
		if err := l.check(fingerprints); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// checkLines enforces the limits that cap the cost of parsing one section.
func checkLines(text string) error {
	size, sources := 0, 0
	for line := range strings.SplitSeq(text, "\n") {
		line = strings.TrimSuffix(line, "\r")
		switch {
		case line == "":
			continue
		case len(line) > maxLineBytes:
			return Limit("SDP line bytes", len(line), maxLineBytes)
		case len(line) < 2 || line[1] != '=':
			return Refuse("malformed SDP line")
		case hasControl(line):
			return Refuse("control character in SDP")
		case strings.HasPrefix(line, "a=ssrc"):
			sources++
		}
		size += len(line)
		switch {
		case size > maxSectionBytes:
			return Limit("SDP section bytes", size, maxSectionBytes)
		case sources > maxSources:
			return Limit("SDP ssrc lines", sources, maxSources)
		}
	}
	return nil
}

func hasControl(line string) bool {
	return strings.ContainsFunc(line, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f })
}

// isUsableFingerprint is false for weaker hash functions, which a client may offer in addition (RFC 8122 section 5.1).
func (l Line) isUsableFingerprint() bool {
	hash, _, _ := strings.Cut(l.Value, " ")
	return l.Key == "a=fingerprint" && slices.Contains([]string{"sha-256", "sha-384", "sha-512"}, strings.ToLower(hash))
}

// check rejects transport parameters that the node does not support, and header extensions without a valid ID. A
// session has one certificate, and so at most one fingerprint per hash function (RFC 8122 section 5.1). check collects
// them in fingerprints.
func (l Line) check(fingerprints map[string]string) error {
	first, _, _ := strings.Cut(l.Value, " ")
	switch l.Key {
	case "a=ice-lite":
		return Refuse("ICE-lite clients are not supported")
	case "a=ice-ufrag", "a=ice-pwd":
		if len(l.Value) > maxCredentials {
			return Limit(l.Key[2:]+" bytes", len(l.Value), maxCredentials)
		}
	case "a=fingerprint":
		if !l.isUsableFingerprint() {
			break
		}
		hash := strings.ToLower(first)
		if known, ok := fingerprints[hash]; ok && !strings.EqualFold(known, l.Value) {
			return Refuse("SDP has conflicting fingerprints")
		}
		fingerprints[hash] = l.Value
	case "a=extmap":
		id, _, _ := strings.Cut(first, "/")
		if n, err := strconv.ParseUint(id, 10, 8); err != nil || n == 0 {
			return Refuse("invalid header extension ID %q", id)
		}
	}
	return nil
}

func (d *Description) checkSections(limits Bounds) error {
	mids := make(map[string]bool, len(d.Sections))
	sending, used := 0, 0
	for _, s := range d.Sections {
		switch {
		case s.Kind != "audio" && s.Kind != "video" && s.Kind != "application":
			return Refuse("unsupported media kind %q in m-line", s.Kind)
		case len(s.Formats) > maxFormats:
			return Limit("SDP formats", len(s.Formats), maxFormats)
		case s.Mid == "" || mids[s.Mid]:
			return Refuse("missing or duplicate mid %q", s.Mid)
		case len(s.Rids) > MaxRids:
			return Limit("rids", len(s.Rids), MaxRids)
		}
		for i, id := range s.Rids {
			if len(id) == 0 || len(id) > maxRidBytes {
				return Limit("rid bytes", len(id), maxRidBytes)
			}
			if slices.Contains(s.Rids[:i], id) {
				return Refuse("duplicate rid %q", id)
			}
		}
		mids[s.Mid] = true
		if s.Sends {
			sending++
		}
		if !s.Idle() {
			used++
		}
	}
	if used > limits.Sections {
		return Limit("SDP sections in use", used, limits.Sections)
	}
	if sending > limits.Sending {
		return Limit("SDP sending sections", sending, limits.Sending)
	}
	return nil
}

// CheckCandidate validates RTCIceCandidateInit JSON. An empty candidate, which signals the end of candidates, is valid.
func CheckCandidate(initJSON string) error {
	var init struct {
		Candidate string `json:"candidate"`
	}
	if err := json.Unmarshal([]byte(initJSON), &init); err != nil {
		return Refuse("candidate: %v", err)
	}
	text := strings.TrimPrefix(init.Candidate, "candidate:")
	if text == "" {
		return nil
	}
	// foundation component transport priority address port "typ" type (RFC 8839 5.1)
	f := strings.Fields(text)
	if len(f) < 8 || f[6] != "typ" {
		return Refuse("malformed candidate with %d fields", len(f))
	}
	if _, err := strconv.ParseUint(f[5], 10, 16); err != nil {
		return Refuse("invalid candidate port %q", f[5])
	}
	return nil
}
