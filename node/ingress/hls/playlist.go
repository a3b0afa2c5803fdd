// Package hls downloads an HLS stream (RFC 8216) as continuous media. ffmpeg could do that itself, but would then open
// whichever addresses and files a playlist names.
package hls

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	m3u8 "github.com/bluenviron/gohlslib/v2/pkg/playlist"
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
	// ErrEmpty means that a stream has ended without another segment.
	ErrEmpty = Error("the HLS stream has no more segments")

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
	gap           bool // EXT-X-GAP
}

// playlist is a multivariant playlist if it has renditions, and otherwise a media playlist.
type playlist struct {
	base *url.URL
	// renditions are the URIs of the media playlists to play: the best variant, then its audio if that is separate.
	renditions []string

	segments       []segment
	targetDuration time.Duration
	ended          bool
}

func parse(text []byte) (*playlist, error) {
	if !IsPlaylist(text) {
		return nil, errMalformed
	}
	n, err := normalize(text)
	if err != nil {
		return nil, err
	}
	p := &playlist{ended: n.ended}
	if n.variants+n.segments == 0 {
		return p, nil
	}
	if n.variants > 0 {
		var m m3u8.Multivariant
		if m.Unmarshal(n.text.Bytes()) != nil {
			return nil, errMalformed // the library's errors quote the playlist
		}
		p.renditions = choose(&m)
		return p, nil
	}
	var m m3u8.Media
	if m.Unmarshal(n.text.Bytes()) != nil {
		return nil, errMalformed
	}
	p.targetDuration = time.Duration(m.TargetDuration) * time.Second
	p.segments, err = segmentsOf(&m, n.sequence)
	return p, err
}

func segmentsOf(m *m3u8.Media, sequence int64) (segments []segment, err error) {
	var init, media resource
	for _, s := range m.Segments {
		if s.Title == initTitle {
			init, err = resourceOf(s, 0)
		} else {
			media, err = resourceOf(s, media.offset+media.length)
			segments = append(segments, segment{media, init, sequence + int64(len(segments)), s.Discontinuity, s.Gap})
		}
		if err != nil {
			return nil, err
		}
	}
	return segments, nil
}

func resourceOf(s *m3u8.MediaSegment, defaultOffset int64) (resource, error) {
	r := resource{uri: s.URI}
	if s.ByteRangeLength != nil {
		r.offset, r.length = defaultOffset, int64(*s.ByteRangeLength)
	}
	if s.ByteRangeStart != nil {
		r.offset = int64(*s.ByteRangeStart)
	}
	if s.Key == nil || s.Key.Method == m3u8.MediaKeyMethodNone {
		return r, nil
	}
	if r.key = s.Key.URI; s.Key.IV != "" {
		iv, err := hex.DecodeString(fmt.Sprintf("%032s", strings.TrimPrefix(strings.ToLower(s.Key.IV), "0x")))
		if r.iv = string(iv); err != nil || len(iv) != keySize {
			return r, errMalformed
		}
	}
	return r, nil
}

func choose(m *m3u8.Multivariant) []string {
	excess := make(map[*m3u8.MultivariantVariant]int64)
	for _, v := range m.Variants {
		_, height, _ := strings.Cut(v.Resolution, "x")
		excess[v] = max(number(height, 31)-maxVariantHeight, 0)
	}
	best := slices.MaxFunc(m.Variants, func(a, b *m3u8.MultivariantVariant) int {
		return cmp.Or(cmp.Compare(excess[b], excess[a]), cmp.Compare(a.Bandwidth, b.Bandwidth))
	})
	var audio *string
	for _, r := range m.Renditions {
		if r.GroupID == best.Audio && (audio == nil || r.Default) {
			audio = r.URI
		}
	}
	if audio != nil && *audio != "" && *audio != best.URI {
		return []string{best.URI, *audio}
	}
	return []string{best.URI}
}
