package client

import (
	"errors"
	"slices"
	"strings"
)

// pion spends CPU time on every m-line in every negotiation, and keeps goroutines for each. For a caller that reads media
// from the socket, the receiving m-lines therefore exist only as text: here for the server's offers, and in chromium.go for
// the client's.

// Capabilities says what a client accepts in an m-line.
type Capabilities struct {
	// Codecs has a name in upper case, and a parameter that its fmtp line must contain, if it has one. RTX is implied.
	Codecs     map[string]string
	Extensions []string
}

// restrict removes the other codecs and header extensions from a media section.
func (c *Capabilities) restrict(section string) string {
	names, parameters := make(map[string]string), make(map[string]string)
	for line := range strings.Lines(section) {
		switch attribute, number, value := parseAttribute(line); attribute {
		case "a=rtpmap":
			names[number], _, _ = strings.Cut(strings.ToUpper(value), "/")
		case "a=fmtp":
			parameters[number] = value
		}
	}
	unknown := func(number string) bool {
		if original, isRTX := strings.CutPrefix(parameters[number], "apt="); isRTX {
			number = original
		}
		required, ok := c.Codecs[names[number]]
		return !ok || parameters[number] != "" && !strings.Contains(parameters[number], required)
	}
	first, rest, _ := strings.Cut(section, "\r\n")
	const formatsIndex = 3 // after the kind, the port and the protocol
	fields := strings.Fields(first)
	if len(fields) <= formatsIndex {
		return section
	}
	formats := slices.DeleteFunc(slices.Clone(fields[formatsIndex:]), unknown)
	if len(formats) == 0 { // rejected (RFC 3264, 6)
		fields[1], formats = "0", fields[formatsIndex:]
	}
	var out strings.Builder
	out.WriteString(strings.Join(slices.Concat(fields[:formatsIndex], formats), " ") + "\r\n")
	for line := range strings.Lines(rest) {
		switch attribute, number, value := parseAttribute(line); {
		case (attribute == "a=rtpmap" || attribute == "a=fmtp" || attribute == "a=rtcp-fb") && unknown(number):
		case attribute == "a=extmap" && !slices.Contains(c.Extensions, value):
		default:
			out.WriteString(line)
		}
	}
	return out.String()
}

// parseAttribute splits a line such as "a=rtpmap:96 VP8/90000".
func parseAttribute(line string) (attribute, number, value string) {
	attribute, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
	number, value, _ = strings.Cut(rest, " ")
	return attribute, number, value
}

// textAnswers answers the server's offers. pion gets only the data m-line, and only when the transport changes.
type textAnswers struct {
	*Capabilities
	remoteTransport string
	own             string   // pion's last answer
	offered         []string // the sections of the last offer
	accepted        []string // our side of each, without the transport
	mids            []string
}

func transportOf(text string) string {
	return linesOf(text, "a=ice-ufrag:", "a=ice-pwd:", "a=fingerprint:", "a=setup:")
}

func isData(section string) bool { return strings.HasPrefix(section, "m=application") }

func (t *textAnswers) answer(offer string, pion func(offer string) (string, error)) (_ string, err error) {
	session, sections := splitSDP(offer)
	data := slices.IndexFunc(sections, isData)
	if data < 0 || len(sections) < len(t.offered) {
		return "", errors.New("the offer has no data m-line, or fewer m-lines than the previous one")
	}
	if remote := linesOf(session+sections[data], "a=ice-ufrag:", "a=fingerprint:"); remote != t.remoteTransport {
		reduced := withBundle(session, []string{midOf(sections[data])}) + sections[data]
		if data > 0 {
			reduced += linesOf(sections[0], "a=candidate:")
		}
		if t.own, err = pion(reduced); err != nil {
			return "", err
		}
		t.remoteTransport = remote
	}
	t.accept(sections)
	ownSession, own := splitSDP(t.own)
	parts, transport := []string{withBundle(ownSession, t.mids)}, transportOf(own[0])
	for i, text := range t.accepted {
		if i == data {
			parts = append(parts, own[0])
		} else {
			parts = append(parts, text, transport)
		}
	}
	return strings.Join(parts, ""), nil
}

// accept reads only the sections that have changed.
func (t *textAnswers) accept(sections []string) {
	for i, s := range sections {
		if i >= len(t.offered) {
			t.accepted, t.mids = append(t.accepted, ""), append(t.mids, "")
		} else if s == t.offered[i] {
			continue
		}
		direction := "a=inactive\r\n"
		if strings.Contains(s, "\na=send") {
			direction = "a=recvonly\r\n"
		}
		t.mids[i], t.accepted[i] = midOf(s), t.restrict(linesOf(s, "m=", "c=", "a=mid:", "a=rtcp-", "a=rtpmap:", "a=fmtp:", "a=extmap:"))+direction
	}
	t.offered = sections
}
