package cast

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"maille/proto/livekit"
)

// Segments configures the HLS output. The playlists are in the same directory.
type Segments struct {
	Files SharedFiles
	// Prefix is the prefix of segment names. Live names the playlist that lists only the newest segments, or is "" for
	// none.
	Prefix, Playlist, Live string
	Length                 time.Duration
	// Stamped names segments by timestamp instead of by sequence number.
	Stamped bool
	// Writer returns the identity of this run of the recording. Its term can increase.
	Writer func() Writer
	// Before holds the last results that the previous node reported before a takeover.
	Before []*livekit.SegmentsInfo
}

const (
	// keyframeWait is how much longer than requested a segment may be, so that the next one starts with a keyframe. It is
	// part of the target duration, which must not change during a recording (RFC 8216 section 6.2.1), nor therefore
	// between releases.
	keyframeWait = 2 * time.Second
	// maxOvershoot is how far a segment may exceed the target duration, since its duration is rounded to whole seconds
	// for the comparison (RFC 8216 section 4.3.3.1).
	maxOvershoot = 400 * time.Millisecond
	// cutTolerance allows for frame times that are rounded down.
	cutTolerance = time.Millisecond
)

// target returns the target duration of the playlists.
func (s *Segments) target() time.Duration { return s.Length + keyframeWait }

// hls splits a program into segments and stores them.
type hls struct {
	Segments
	clock        func(time.Duration) time.Time
	audio, video bool
	encoding     Encoding
	store        *fileQueue
	index        *index // owned by the store goroutine
	tag          string // ends the names of the segments; "" or a takeoverTag
	first        int    // number of the first segment
	count        int
	previous     string // URI of the last segment that was cut
	out          bytes.Buffer
	to           *tsWriter // for all segments, because continuity counters must run on (RFC 8216 section 3)
	start, last  time.Duration
}

func newHLS(cfg Config, store *fileQueue, onUpdate func(SegmentResults)) *hls {
	h := &hls{
		Segments: *cfg.Segments, clock: cfg.Clock, audio: cfg.Audio, video: cfg.Video, encoding: cfg.Encoding,
		store: store, index: newIndex(*cfg.Segments, cfg.Log, onUpdate),
	}
	if h.Writer().Term > 0 {
		h.tag = takeoverTag()
	}
	for _, part := range h.Before {
		h.first += int(part.SegmentCount)
	}
	return h
}

// add adds the next unit of the program.
func (h *hls) add(u unit) (err error) {
	entry := u.key && u.video == h.video // a player can start here
	switch length := u.at - h.start; {
	case h.to == nil && !entry: // the first unit also selects the track that carries the clock reference
		return nil
	case h.to == nil:
		h.start = u.at
		h.to, err = newTSWriter(&h.out, h.audio, h.video, h.encoding)
	case entry && length >= h.Length-cutTolerance, length >= h.target()+maxOvershoot:
		if err = h.cut(u.at); err == nil && !entry {
			err = h.to.writeTables()
		}
	}
	if err != nil {
		return err
	}
	h.last = u.at
	return h.to.write(u)
}

// cut ends the current segment and queues it for storage.
func (h *hls) cut(at time.Duration) error {
	if h.out.Len() == 0 {
		return nil
	}
	defer h.out.Reset()
	s := newSegment{after: h.previous, size: int64(h.out.Len())}
	s.at, s.length = h.clock(h.start), min(at-h.start, h.target()+maxOvershoot).Round(time.Millisecond)
	suffix := fmt.Sprintf("%05d", h.first+h.count)
	if h.Stamped {
		suffix = strings.ReplaceAll(s.at.UTC().Format("20060102150405.000"), ".", "")
	}
	name := h.Prefix + "_" + suffix + h.tag + ".ts"
	s.uri = relativeURI(h.Playlist, name)
	h.start, h.previous, h.count = at, s.uri, h.count+1
	return h.store.put(name, h.out.Bytes(), func(ctx context.Context, _ string) error { return h.index.add(ctx, s) })
}

// flush stores the last segment.
func (h *hls) flush() error { return h.cut(h.last + h.encoding.aacTime(1)) }

// end finalizes the playlists once all segments have been stored.
func (h *hls) end() error {
	count := h.count
	return h.store.put("", nil, func(ctx context.Context, _ string) error { return h.index.end(ctx, count) })
}
