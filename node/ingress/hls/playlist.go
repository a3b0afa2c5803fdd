// Package hls downloads an HLS stream (RFC 8216) as continuous media. ffmpeg could do that itself, but would then open
// whichever addresses and files a playlist names.
package hls

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// maxPlaylistSize limits a playlist, in bytes. It holds a day of 4-second segments.
	maxPlaylistSize = 4 << 20
	// maxSegments limits the segments of a playlist, which take more memory than the lines that name them.
	maxSegments = 50_000
	// maxVariantHeight is the largest video that is chosen if there is a choice. It is that of the largest preset.
	maxVariantHeight = 1080
)

// Error is a failure that is described in this package's own words, so it can be shown to a user.
type Error string

func (e Error) Error() string { return string(e) }

const (
	errMalformed = Error("the HLS playlist is malformed")
	errTooLarge  = Error("the HLS playlist, a key or a segment is too large")
	errDRM       = Error("the HLS stream uses an encryption method other than AES-128, which is not supported")
)

var byteOrderMark = []byte("\ufeff")

// IsPlaylist reports whether a file that starts with these bytes is a playlist.
func IsPlaylist(start []byte) bool {
	return bytes.HasPrefix(bytes.TrimPrefix(start, byteOrderMark), []byte("#EXTM3U"))
}

// resource is a file, or a range of it if length is not 0.
type resource struct {
	uri            string // relative to the playlist
	offset, length int64
	key            string // the URI of its AES-128 key, if it is encrypted
	iv             string // empty if it is the sequence number
}

type segment struct {
	resource
	init          resource // EXT-X-MAP
	sequence      int64
	discontinuity bool
}

type variant struct {
	uri, audioGroup   string
	bandwidth, height int64
}

// playlist is a multivariant playlist if it has variants, and otherwise a media playlist.
type playlist struct {
	base     *url.URL
	variants []variant
	audio    map[string]string // the URI of the preferred rendition, by group

	segments       []segment
	targetDuration time.Duration
	ended          bool
}

func parse(text []byte) (*playlist, error) {
	if !IsPlaylist(text) {
		return nil, errMalformed
	}
	p := &playlist{audio: make(map[string]string)}
	var next segment
	var nextVariant *variant
	var rangeEnd int64
	for line := range strings.Lines(string(bytes.TrimPrefix(text, byteOrderMark))) {
		line = strings.TrimSpace(line)
		switch tag, value, _ := strings.Cut(line, ":"); tag {
		case "#EXT-X-STREAM-INF":
			_, height, _ := strings.Cut(attribute(value, "RESOLUTION"), "x")
			nextVariant = &variant{audioGroup: attribute(value, "AUDIO"), bandwidth: number(attribute(value, "BANDWIDTH")), height: number(height)}
		case "#EXT-X-MEDIA":
			group := attribute(value, "GROUP-ID")
			if _, known := p.audio[group]; attribute(value, "TYPE") == "AUDIO" && (!known || attribute(value, "DEFAULT") == "YES") {
				p.audio[group] = attribute(value, "URI")
			}
		case "#EXT-X-TARGETDURATION":
			p.targetDuration = time.Duration(min(number(value), math.MaxInt32)) * time.Second
		case "#EXT-X-MEDIA-SEQUENCE":
			next.sequence = number(value)
		case "#EXT-X-DISCONTINUITY":
			next.discontinuity = true
		case "#EXT-X-ENDLIST":
			p.ended = true
		case "#EXT-X-BYTERANGE":
			next.offset, next.length = byteRange(value, rangeEnd)
		case "#EXT-X-MAP":
			next.init = resource{uri: attribute(value, "URI"), key: next.key, iv: next.iv}
			next.init.offset, next.init.length = byteRange(attribute(value, "BYTERANGE"), 0)
		case "#EXT-X-KEY":
			switch attribute(value, "METHOD") {
			case "NONE":
				next.key, next.iv = "", ""
			case "AES-128":
				iv, err := hex.DecodeString(fmt.Sprintf("%032s", strings.TrimPrefix(strings.ToLower(attribute(value, "IV")), "0x")))
				if next.key, next.iv = attribute(value, "URI"), string(iv); err != nil || len(iv) != keySize || next.key == "" {
					return nil, errMalformed
				}
				if attribute(value, "IV") == "" {
					next.iv = ""
				}
			default:
				return nil, errDRM
			}
		default:
			switch {
			case line == "" || line[0] == '#':
			case len(p.segments)+len(p.variants) == maxSegments:
				return nil, errTooLarge
			case nextVariant != nil:
				nextVariant.uri = line
				p.variants, nextVariant = append(p.variants, *nextVariant), nil
			default:
				next.uri, rangeEnd = line, next.offset+next.length
				p.segments = append(p.segments, next)
				next.sequence, next.discontinuity, next.offset, next.length = next.sequence+1, false, 0, 0
			}
		}
	}
	return p, nil
}

// attribute returns a value from an attribute list (RFC 8216 section 4.2), without its quotes.
func attribute(list, name string) string {
	for list != "" {
		key, rest, _ := strings.Cut(list, "=")
		var value string
		if quoted, ok := strings.CutPrefix(rest, `"`); ok {
			value, rest, _ = strings.Cut(quoted, `"`)
			_, list, _ = strings.Cut(rest, ",")
		} else {
			value, list, _ = strings.Cut(rest, ",")
		}
		if strings.TrimSpace(key) == name {
			return value
		}
	}
	return ""
}

// number returns 0 for anything but a number that is small enough to be added to another.
func number(text string) int64 {
	whole, _, _ := strings.Cut(strings.TrimSpace(text), ".")
	n, err := strconv.ParseUint(whole, 10, 61)
	if err != nil {
		return 0
	}
	return int64(n)
}

// byteRange parses "length[@offset]".
func byteRange(text string, defaultOffset int64) (offset, length int64) {
	size, at, hasOffset := strings.Cut(text, "@")
	if hasOffset {
		return number(at), number(size)
	}
	return defaultOffset, number(size)
}

// choose returns the URIs of the media playlists to play: the best variant, then its audio if that is separate.
func (p *playlist) choose() []string {
	best := slices.MaxFunc(p.variants, func(a, b variant) int {
		return cmp.Or(cmp.Compare(max(b.height, maxVariantHeight), max(a.height, maxVariantHeight)), cmp.Compare(a.bandwidth, b.bandwidth))
	})
	if audio := p.audio[best.audioGroup]; audio != "" && audio != best.uri {
		return []string{best.uri, audio}
	}
	return []string{best.uri}
}
