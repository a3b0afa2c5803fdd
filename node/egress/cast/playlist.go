package cast

import (
	"bytes"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/work"
)

// Writer identifies the run of a recording that writes a playlist. Playlists name it in a tag, so that a node that
// is cut off from the cluster learns from the storage that it has been replaced.
type Writer struct {
	Egress string
	Term   uint32 // the number of takeovers
	Node   string
}

// beats reports whether w may replace what other has written.
func (w Writer) beats(other Writer) bool { return w.claim().Beats(other.claim()) }

func (w Writer) claim() work.Claim { return work.Claim{Term: int64(w.Term), Node: w.Node} }

// segment is an entry of a playlist.
type segment struct {
	uri           string
	at            time.Time
	length        time.Duration
	discontinuity bool // does not continue the previous segment
	writer        Writer
}

// playlist is an HLS media playlist (RFC 8216 section 4.3.3). It does no I/O.
type playlist struct {
	// sequence and discontinuities are the numbers of segments and of discontinuities that precede the playlist.
	sequence, discontinuities int
	segments                  []segment
	ended                     bool
	writer                    Writer // of the last change
}

const (
	// Players ignore tags that they do not know (RFC 8216 section 6.3.1).
	writerTag    = "#EXT-X-MAILLE-WRITER"
	writerFormat = writerTag + ":EGRESS=%q,TERM=%d,NODE=%q"
	timeFormat   = "2006-01-02T15:04:05.000Z"
	// minLiveSegments is the minimum number of segments in the live playlist, as in LiveKit's server. It also lasts at
	// least minLiveTargets target durations (RFC 8216 section 6.2.2).
	minLiveSegments, minLiveTargets = 5, 3
)

// event returns the playlist with all segments. A later version only appends lines to it (RFC 8216 section 6.2.1).
func (p playlist) event(target time.Duration) []byte {
	return p.format(target, "#EXT-X-PLAYLIST-TYPE:EVENT\n")
}

// live returns the playlist with only the latest segments. It has no type, because it loses segments (RFC 8216 section
// 6.2.2).
func (p playlist) live(target time.Duration) []byte {
	first, length := len(p.segments), time.Duration(0)
	for first > 0 && (len(p.segments)-first < minLiveSegments || length < minLiveTargets*target) {
		first--
		length += p.segments[first].length
	}
	for _, s := range p.segments[:first] {
		if s.discontinuity {
			p.discontinuities++
		}
	}
	p.sequence, p.segments = p.sequence+first, p.segments[first:]
	return p.format(target, "")
}

// format returns the playlist's text, with more tags in its header.
func (p playlist) format(target time.Duration, tags string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:%d\n%s", target/time.Second, p.sequence, tags)
	if p.discontinuities > 0 {
		fmt.Fprintf(&b, "#EXT-X-DISCONTINUITY-SEQUENCE:%d\n", p.discontinuities)
	}
	var named Writer
	name := func(w Writer) {
		if w != named {
			fmt.Fprintf(&b, writerFormat+"\n", w.Egress, w.Term, w.Node)
		}
		named = w
	}
	for _, s := range p.segments {
		if name(s.writer); s.discontinuity {
			b.WriteString("#EXT-X-DISCONTINUITY\n")
		}
		fmt.Fprintf(&b, "#EXT-X-PROGRAM-DATE-TIME:%s\n#EXTINF:%.3f,\n%s\n", s.at.UTC().Format(timeFormat), s.length.Seconds(), s.uri)
	}
	if name(p.writer); p.ended {
		b.WriteString("#EXT-X-ENDLIST\n")
	}
	return b.Bytes()
}

// parsePlaylist reads a playlist that this release or an older one has written. It reports false for any other text.
func parsePlaylist(data []byte) (p playlist, ok bool) {
	text, ok := strings.CutPrefix(string(data), "#EXTM3U\n")
	if !ok {
		return playlist{}, false
	}
	var next segment
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		var err error
		switch tag, value, _ := strings.Cut(line, ":"); {
		case tag == "#EXT-X-MEDIA-SEQUENCE":
			p.sequence, err = strconv.Atoi(value)
		case tag == "#EXT-X-DISCONTINUITY-SEQUENCE":
			p.discontinuities, err = strconv.Atoi(value)
		case tag == "#EXT-X-DISCONTINUITY":
			next.discontinuity = true
		case tag == "#EXT-X-PROGRAM-DATE-TIME":
			next.at, err = time.Parse(timeFormat, value)
		case tag == "#EXTINF":
			next.length, err = time.ParseDuration(strings.TrimSuffix(value, ",") + "s")
		case tag == "#EXT-X-ENDLIST":
			p.ended = true
		case tag == writerTag:
			_, err = fmt.Sscanf(line, writerFormat, &p.writer.Egress, &p.writer.Term, &p.writer.Node)
		case line == "" || line[0] == '#':
		case next.at.IsZero():
			return playlist{}, false
		default:
			next.uri, next.writer = line, p.writer
			p.segments, next = append(p.segments, next), segment{}
		}
		if err != nil {
			return playlist{}, false
		}
	}
	return p, true
}

// newerThan reports whether p is a later version of the recording's playlist than other. Either may be a live playlist.
func (p playlist) newerThan(other playlist) bool {
	if p.writer != other.writer {
		return p.writer.beats(other.writer)
	}
	more := p.sequence + len(p.segments) - other.sequence - len(other.segments)
	return more > 0 || more == 0 && p.ended && !other.ended
}

// lists reports whether the playlist contains a segment.
func (p playlist) lists(uri string) bool {
	return slices.ContainsFunc(p.segments, func(s segment) bool { return s.uri == uri })
}

// relativeURI returns the URI by which a playlist refers to a file. Colons are escaped too, because a player would take
// what precedes one for a scheme (RFC 3986 section 4.2).
func relativeURI(playlist, name string) string {
	relative, _ := filepath.Rel(path.Dir(path.Join("/", playlist)), path.Join("/", name)) // cannot fail for absolute paths
	parts := strings.Split(filepath.ToSlash(relative), "/")
	for i, p := range parts {
		parts[i] = strings.ReplaceAll(url.PathEscape(p), ":", "%3A")
	}
	return strings.Join(parts, "/")
}

// resolveURI is the inverse of relativeURI.
func resolveURI(playlist, uri string) string {
	name, _ := url.PathUnescape(uri) // a malformed URI leads to no file
	return path.Join(path.Dir(playlist), name)
}
