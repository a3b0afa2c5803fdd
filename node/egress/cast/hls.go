package cast

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net/url"
	"path"
	"path/filepath"
	"strings"
	"time"

	"maille/proto/livekit"
)

// Segments configures the HLS output. The playlists are in the same directory.
type Segments struct {
	Files Files
	// Prefix is the prefix of segment names. Live names the playlist that lists only the newest segments, or is "" for
	// none.
	Prefix, Playlist, Live string
	Length                 time.Duration
	// Stamped names segments by timestamp instead of by sequence number.
	Stamped bool
	// Before is the number of segments that other nodes have already written.
	Before int
}

// livePlaylistSize is the number of segments in the live playlist.
const livePlaylistSize = 5

// segment describes one HLS segment file.
type segment struct {
	name          string
	length        time.Duration
	at            time.Time
	size          int
	discontinuity bool // does not continue the previous segment
}

// hls splits a program into segments and stores them.
type hls struct {
	Segments
	clock        func(time.Duration) time.Time
	audio, video bool
	store        *fileQueue
	out          bytes.Buffer
	to           *tsWriter // nil before the first unit of a segment
	start, last  time.Duration
	count        int

	// The fields below are owned by the store goroutine.
	stored   []segment
	info     livekit.SegmentsInfo
	onUpdate func(*livekit.SegmentsInfo)
}

// add adds the next unit of the program.
func (h *hls) add(u unit) error {
	if h.to != nil && u.key && u.video == h.video && u.at-h.start >= h.Length {
		if err := h.cut(u.at); err != nil {
			return err
		}
	}
	if h.to == nil {
		var err error
		h.out.Reset()
		if h.to, err = newTSWriter(&h.out, h.audio, h.video); err != nil {
			return err
		}
		h.start = u.at
	}
	h.last = u.at
	return h.to.write(u)
}

// cut ends the current segment and queues it for storage.
func (h *hls) cut(at time.Duration) error {
	if h.to == nil {
		return nil
	}
	h.to = nil
	s := segment{length: at - h.start, at: h.clock(h.start), size: h.out.Len(), discontinuity: h.count == 0 && h.Before > 0}
	suffix := fmt.Sprintf("%05d", h.Before+h.count)
	if h.Stamped {
		suffix = strings.ReplaceAll(s.at.UTC().Format("20060102150405.000"), ".", "")
	}
	s.name = h.Prefix + "_" + suffix + ".ts"
	h.count++
	return h.store.put(s.name, h.out.Bytes(), func(ctx context.Context, _ string) error { return h.publish(ctx, s) })
}

// end stores the last segment and finalizes the playlists.
func (h *hls) end() error {
	if err := h.cut(h.last + aacFrameSamples*time.Second/sampleRate); err != nil {
		return err
	}
	return h.store.put("", nil, func(ctx context.Context, _ string) error { return h.write(ctx, true) })
}

// publish adds a stored segment to the playlists.
func (h *hls) publish(ctx context.Context, s segment) error {
	h.stored = append(h.stored, s)
	if h.info.StartedAt == 0 {
		h.info.StartedAt = s.at.UnixNano()
	}
	h.info.EndedAt = s.at.Add(s.length).UnixNano()
	h.info.SegmentCount = int64(h.Before + len(h.stored))
	h.info.Size += int64(s.size)
	h.info.Duration += int64(s.length)
	return h.write(ctx, false)
}

func (h *hls) write(ctx context.Context, ended bool) (err error) {
	h.info.PlaylistName, h.info.LivePlaylistName = h.Playlist, h.Live
	if h.Live != "" {
		if h.info.LivePlaylistLocation, err = h.Files.Write(ctx, h.Live, h.playlist(h.stored[max(len(h.stored)-livePlaylistSize, 0):], ended)); err != nil {
			return err
		}
	}
	if h.info.PlaylistLocation, err = h.Files.Write(ctx, h.Playlist, h.playlist(h.stored, ended)); err == nil {
		h.onUpdate(&h.info)
	}
	return err
}

// playlist returns a playlist of the given segments (RFC 8216 section 4).
func (h *hls) playlist(list []segment, ended bool) []byte {
	var b bytes.Buffer
	longest := h.Length + 2*time.Second // segments are cut at scene boundaries
	first := h.Before + len(h.stored) - len(list)
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:%d\n", int(math.Ceil(longest.Seconds())), first)
	if len(list) == len(h.stored) {
		b.WriteString("#EXT-X-PLAYLIST-TYPE:EVENT\n")
	}
	for _, s := range list {
		if s.discontinuity {
			b.WriteString("#EXT-X-DISCONTINUITY\n")
		}
		fmt.Fprintf(&b, "#EXT-X-PROGRAM-DATE-TIME:%s\n#EXTINF:%.3f,\n%s\n", s.at.UTC().Format("2006-01-02T15:04:05.000Z"), s.length.Seconds(), relativeURI(h.Playlist, s.name))
	}
	if ended {
		b.WriteString("#EXT-X-ENDLIST\n")
	}
	return b.Bytes()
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
