package hls

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// normalized is a playlist in the form that gohlslib accepts. The library rejects a whole playlist for a flaw in a tag that
// playback does not need, and for deviations that players tolerate, such as a missing EXTINF or a blank line before a URI.
// It also keeps only the last EXT-X-MAP, so each becomes a segment with the title initTitle.
type normalized struct {
	text               bytes.Buffer
	variants, segments int
	// The library limits the sequence number to 31 bits, but some packagers derive it from the time.
	sequence int64
	// The library rejects a playlist that has no segments yet.
	ended bool
}

const initTitle = "init"

func normalize(text []byte) (*normalized, error) {
	n := new(normalized)
	write := func(format string, a ...any) { fmt.Fprintf(&n.text, format+"\n", a...) }
	write("#EXTM3U\n#EXT-X-TARGETDURATION:1")
	var variantTag string
	var segmentTags []string
	for line := range strings.Lines(string(bytes.TrimPrefix(text, byteOrderMark))) {
		line = strings.TrimSpace(line)
		switch tag, value, _ := strings.Cut(line, ":"); tag {
		case "#EXT-X-STREAM-INF":
			a := attributes(value)
			variantTag = fmt.Sprintf(`%s:BANDWIDTH=%d,RESOLUTION="%s",AUDIO="%s"`, tag, number(a["BANDWIDTH"], 31), a["RESOLUTION"], a["AUDIO"])
		case "#EXT-X-MEDIA":
			if a := attributes(value); a["TYPE"] == "AUDIO" && a["GROUP-ID"] != "" {
				write(`%s:TYPE=AUDIO,GROUP-ID="%s",DEFAULT="%s",URI="%s"`, tag, a["GROUP-ID"], a["DEFAULT"], a["URI"])
			}
		case "#EXT-X-TARGETDURATION":
			write("%s:%d", tag, max(number(value, 31), 1))
		case "#EXT-X-MEDIA-SEQUENCE":
			n.sequence = number(value, 61)
		case "#EXT-X-ENDLIST":
			n.ended = true
		case "#EXT-X-DISCONTINUITY", "#EXT-X-GAP":
			segmentTags = append(segmentTags, tag+"\n")
		case "#EXT-X-BYTERANGE":
			segmentTags = append(segmentTags, byteRangeTag(value))
		case "#EXT-X-MAP":
			if a := attributes(value); a["URI"] != "" {
				write("%s#EXTINF:1,%s\n%s", byteRangeTag(a["BYTERANGE"]), initTitle, a["URI"])
			}
		case "#EXT-X-KEY":
			a := attributes(value)
			if a["METHOD"] != "NONE" && a["METHOD"] != "AES-128" {
				return nil, errDRM
			}
			write(`%s:METHOD=%s,URI="%s",IV="%s"`, tag, a["METHOD"], a["URI"], a["IV"])
		default:
			switch {
			case line == "" || line[0] == '#':
			case n.segments+n.variants == maxSegments:
				return nil, errTooLarge
			case variantTag != "":
				write("%s\n%s", variantTag, line)
				n.variants, variantTag = n.variants+1, ""
			default:
				write("%s#EXTINF:1,\n%s", strings.Join(segmentTags, ""), line)
				n.segments, segmentTags = n.segments+1, nil
			}
		}
	}
	return n, nil
}

var attribute = regexp.MustCompile(`([A-Z0-9-]+)\s*=(?:"([^"]*)|([^,"]*))`)

// attributes returns the values in an attribute list (RFC 8216 section 4.2), and skips whatever is between them.
func attributes(list string) map[string]string {
	const limit = 64 // no tag defines half as many
	values := make(map[string]string)
	for _, match := range attribute.FindAllStringSubmatch(list, limit) {
		values[match[1]] = match[2] + strings.TrimSpace(match[3])
	}
	return values
}

// number returns the integer part of a number, limited to the given bits, or 0 if text is not a number.
func number(text string, bits int) int64 {
	whole, _, _ := strings.Cut(strings.TrimSpace(text), ".")
	n, _ := strconv.ParseUint(whole, 10, bits)
	return int64(n)
}

// byteRangeTag returns the line for "length[@offset]". A length of 0 stands for the whole file.
func byteRangeTag(value string) string {
	const bits = 46 // so that the sum of maxSegments lengths cannot overflow
	length, offset, hasOffset := strings.Cut(value, "@")
	if hasOffset {
		offset = fmt.Sprint("@", number(offset, bits))
	}
	return fmt.Sprintf("#EXT-X-BYTERANGE:%d%s\n", number(length, bits), offset)
}
