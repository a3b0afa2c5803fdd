package client

import (
	"embed"
	"slices"
	"strconv"
	"strings"

	"github.com/pion/webrtc/v4"
)

// The m-lines that Chromium 156 offers, without the lines that differ between connections and tracks. They include what
// livekit-client adds: NACK for Opus, and the dependency descriptor for sending.
//
//go:embed chromium
var chromiumFiles embed.FS

var (
	chromiumAudio        = chromiumSection("audio")
	chromiumVideoReceive = chromiumSection("video-receive")
	chromiumVideoSend    = chromiumSection("video-send")
)

func chromiumSection(name string) string {
	b, _ := chromiumFiles.ReadFile("chromium/" + name + ".sdp") // embedded, so it cannot fail
	return strings.ReplaceAll(string(b), "\n", "\r\n")
}

// firstReceivingMid is higher than any mid that pion assigns. pion numbers the data channel and published track m-lines
// from 0.
const firstReceivingMid = 100

// chromiumOffers generates offers with the structure of Chromium's. pion gets only the data and sending m-lines.
type chromiumOffers struct {
	audio, videoReceive, videoSend string // templates

	sections []offeredSection // in offer order; append-only (RFC 8829 section 5.2.2)
	latest   webrtc.SessionDescription
}

type offeredSection struct {
	mid      string
	template string // empty if pion manages the m-line
}

// addReceiving adds receive-only m-lines.
func (c *chromiumOffers) addReceiving(audio, video int) {
	if len(c.sections) == 0 {
		// The data channel m-line comes first, because servers put their candidates in the first m-line, and pion needs
		// those candidates.
		c.sections = append(c.sections, offeredSection{mid: "0"})
	}
	for i := range audio + video {
		s := offeredSection{mid: strconv.Itoa(firstReceivingMid + len(c.sections)), template: c.audio}
		if i >= audio {
			s.template = c.videoReceive
		}
		c.sections = append(c.sections, s)
	}
}

// expand converts an offer from pion into the full offer for the server.
func (c *chromiumOffers) expand(offer webrtc.SessionDescription) string {
	c.latest = offer
	session, own := splitSDP(offer.SDP)
	transport := transportOf(session + own[0])
	byMid := make(map[string]string, len(own))
	for _, text := range own {
		mid := midOf(text)
		byMid[mid] = text
		if !slices.Contains(c.sections, offeredSection{mid: mid}) {
			c.sections = append(c.sections, offeredSection{mid: mid})
		}
	}
	mids, size := make([]string, len(c.sections)), len(offer.SDP)+len(own)*len(c.videoSend)
	for i, s := range c.sections {
		const midAndDirection = 32 // bytes, including the mid's entry in the BUNDLE group
		mids[i] = s.mid
		size += len(s.template) + len(transport) + midAndDirection
	}
	var out strings.Builder
	out.Grow(size)
	write := func(parts ...string) {
		for _, part := range parts {
			out.WriteString(part)
		}
	}
	write(withBundle(session, mids))
	for _, s := range c.sections {
		text, template := byMid[s.mid], c.videoSend
		switch {
		case s.template != "":
			write(s.template, transport, "a=recvonly\r\na=mid:", s.mid, "\r\n")
		case isData(text):
			write(text)
		case strings.HasPrefix(text, "m=audio"):
			template = c.audio
			fallthrough
		default: // pion adopts the payload types and extension IDs in the answer
			write(template, transport, linesOf(text, "a=mid:", "a=send", "a=recvonly", "a=inactive", "a=msid:", "a=ssrc", "a=rid:", "a=simulcast:"))
		}
	}
	return out.String()
}

// reduce returns the answer without the m-lines that are hidden from pion.
func (c *chromiumOffers) reduce(answer string) string {
	session, sections := splitSDP(answer)
	var mids, kept []string
	for i, s := range c.sections[:min(len(c.sections), len(sections))] {
		if s.template == "" {
			mids, kept = append(mids, s.mid), append(kept, sections[i])
		}
	}
	return withBundle(session, mids) + strings.Join(kept, "")
}

// splitSDP returns the session part of an SDP and its media sections.
func splitSDP(sdp string) (session string, sections []string) {
	for {
		end := strings.Index(sdp, "\nm=") + 1
		if end == 0 {
			sections = append(sections, sdp)
			return sections[0], sections[1:]
		}
		sections, sdp = append(sections, sdp[:end]), sdp[end:]
	}
}

// linesOf returns the lines that start with one of the prefixes.
func linesOf(sdp string, prefixes ...string) string {
	var out strings.Builder
	for line := range strings.Lines(sdp) {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(line, prefix) }) {
			out.WriteString(line)
		}
	}
	return out.String()
}

func midOf(section string) string {
	return strings.TrimSpace(strings.TrimPrefix(linesOf(section, "a=mid:"), "a=mid:"))
}

// withBundle replaces the BUNDLE group in the session part of an SDP.
func withBundle(session string, mids []string) string {
	const group = "a=group:BUNDLE "
	return strings.Replace(session, linesOf(session, group), group+strings.Join(mids, " ")+"\r\n", 1)
}
