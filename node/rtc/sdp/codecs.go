package sdp

import (
	"slices"
	"strconv"
	"strings"
)

// Codec is one format of a section.
type Codec struct {
	PT       uint8
	Mime     string // "video/VP8"
	Clock    string // "90000", or "48000/2" with a channel count
	Fmtp     string
	Feedback []string // RTCP feedback types, such as "nack pli"
}

// maxFeedback limits the wildcard RTCP feedback types (a=rtcp-fb:*), which apply to all formats. Browsers list five.
const maxFeedback = 8

// Codecs returns the section's formats in their listed order. If a format has several rtpmap or fmtp lines, the first
// is used.
func (s *Section) Codecs() (out []Codec) {
	indexes := make(map[string]int, len(s.Formats))
	for _, pt := range s.Formats {
		n, err := strconv.ParseUint(pt, 10, 7)
		if _, duplicate := indexes[pt]; err == nil && !duplicate {
			indexes[pt] = len(out)
			out = append(out, Codec{PT: uint8(n)})
		}
	}
	var all []string
	for _, l := range s.Lines {
		pt, rest, _ := strings.Cut(l.Value, " ")
		i, known := indexes[pt]
		switch {
		case l.Key == "a=rtcp-fb" && pt == "*" && len(all) < maxFeedback:
			all = append(all, rest)
		case !known:
		case l.Key == "a=rtpmap" && out[i].Mime == "":
			name, clock, _ := strings.Cut(rest, "/")
			out[i].Mime, out[i].Clock = s.Kind+"/"+name, clock
		case l.Key == "a=fmtp" && out[i].Fmtp == "":
			out[i].Fmtp = strings.TrimSpace(rest)
		case l.Key == "a=rtcp-fb":
			out[i].Feedback = append(out[i].Feedback, rest)
		}
	}
	for i := range out {
		out[i].Feedback = append(out[i].Feedback, all...)
	}
	return slices.DeleteFunc(out, func(c Codec) bool { return c.Mime == "" })
}

// AddCodec adds a format with its rtpmap, fmtp and rtcp-fb lines.
func (s *Section) AddCodec(c Codec) {
	pt := strconv.Itoa(int(c.PT))
	s.Formats = append(s.Formats, pt)
	s.Add("a=rtpmap", pt+" "+strings.TrimPrefix(c.Mime, s.Kind+"/")+"/"+c.Clock)
	if c.Fmtp != "" {
		s.Add("a=fmtp", pt+" "+c.Fmtp)
	}
	for _, f := range c.Feedback {
		s.Add("a=rtcp-fb", pt+" "+f)
	}
}

// Repeats reports whether c is the RTX format for the given codec (RFC 4588 section 8).
func (c Codec) Repeats(of Codec) bool {
	return strings.HasSuffix(strings.ToLower(c.Mime), "/rtx") && Parameter(c.Fmtp, "apt") == strconv.Itoa(int(of.PT))
}

// Parameter returns the value of a format parameter, empty if there is none.
func Parameter(fmtp, name string) string {
	for p := range strings.SplitSeq(fmtp, ";") {
		if k, v, _ := strings.Cut(strings.TrimSpace(p), "="); strings.EqualFold(k, name) {
			return v
		}
	}
	return ""
}

const (
	opusDTX = ";usedtx=1"
	// opusStereo requests music quality (RFC 7587 section 7).
	opusStereo = ";stereo=1;maxaveragebitrate=510000"
	// OpusSendsStereo announces stereo audio (RFC 7587 section 6.1). Without this parameter, livekit-client does not
	// make the browser decode two channels.
	OpusSendsStereo = ";sprop-stereo=1"
)

// OpusParams returns the Opus parameters (RFC 7587) for a publication.
func OpusParams(stereo, dtx bool) (params string) {
	if dtx {
		params = opusDTX
	}
	if stereo {
		params += opusStereo
	}
	return params
}

// AddParams appends parameters from OpusParams to fmtp. It first removes any that the client copied from the previous
// answer.
func AddParams(fmtp, add string) string {
	var keep []string
	for p := range strings.SplitSeq(fmtp, ";") {
		if p = strings.TrimSpace(p); p != "" && !strings.Contains(opusDTX+opusStereo+OpusSendsStereo+";", ";"+p+";") {
			keep = append(keep, p)
		}
	}
	return strings.TrimPrefix(strings.Join(keep, ";")+add, ";")
}
