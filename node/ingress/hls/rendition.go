package hls

import (
	"cmp"
	"context"
	"crypto/cipher"
	"io"
	"log/slog"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"maille/node/util/pause"
)

const (
	// liveDistance is the number of segments from the end at which a live stream starts (RFC 8216 section 6.3.3).
	liveDistance = 3
	// A live playlist is reloaded after half of its target duration (RFC 8216 section 6.3.4), within these limits.
	minReloadInterval = 500 * time.Millisecond
	maxReloadInterval = 5 * time.Second
	// outageTimeout is how long a live playlist may be unavailable, as it is while its packager restarts.
	outageTimeout = 25 * time.Second
	// maxStaleReloads is how often in a row a playlist may lag behind an earlier one, as the copy in a cache can.
	maxStaleReloads = 3
	// maxSkippedSegments limits the segments in a row that cannot be downloaded.
	maxSkippedSegments = 5
)

// Rendition follows one media playlist. It is not safe for concurrent use.
type Rendition struct {
	get  Get
	log  *slog.Logger
	url  *url.URL
	list *playlist

	paired  bool // audio and video are separate renditions
	packed  bool // the segments are packed audio with timestamps
	untimed bool

	next      int64 // sequence number
	stale     int   // reloads in a row
	restarted bool  // the next segment is the first of a restarted packager
	played    bool
	skipped   int // segments in a row
	skipErr   error

	keyURI string
	key    cipher.Block
}

// Open reads the playlist at u from body, and returns the renditions to play: one, or video followed by audio.
func Open(ctx context.Context, get Get, log *slog.Logger, u *url.URL, body io.Reader) ([]*Rendition, error) {
	top, err := read(u, body)
	if err != nil {
		return nil, err
	}
	if len(top.renditions) == 0 {
		return []*Rendition{{get: get, log: log, url: u, list: top, next: top.start()}}, nil
	}
	var renditions []*Rendition
	for _, uri := range top.renditions {
		r := &Rendition{get: get, log: log, paired: len(top.renditions) > 1}
		if r.url, err = u.Parse(uri); err != nil {
			return nil, errMalformed
		}
		if r.list, err = r.fetchPlaylist(ctx); err != nil {
			return nil, err
		}
		r.next, renditions = r.list.start(), append(renditions, r)
	}
	if len(renditions) > 1 {
		renditions[1].probeAudio(ctx, renditions[0].list)
	}
	return renditions, nil
}

// start returns the sequence number at which playback starts.
func (p *playlist) start() int64 {
	if p.ended || len(p.segments) <= liveDistance {
		return 0
	}
	return p.segments[len(p.segments)-liveDistance].sequence
}

// find returns the segment with a sequence number, or the oldest one if that has already left the playlist.
func (p *playlist) find(sequence int64) (segment, bool) {
	if len(p.segments) == 0 || sequence > p.last().sequence {
		return segment{}, false
	}
	return p.segments[max(sequence-p.segments[0].sequence, 0)], true
}

func (p *playlist) last() segment { return p.segments[len(p.segments)-1] }

// probeAudio finds out whether the rendition is packed audio, and whether its timestamps relate to the video's.
func (r *Rendition) probeAudio(ctx context.Context, video *playlist) {
	s, ok := r.list.find(r.next)
	name, _, _ := strings.Cut(s.uri, "?")
	if !ok || s.init.uri != "" || path.Ext(name) == ".ts" {
		return
	}
	named := slices.Contains([]string{".aac", ".mp3", ".ac3", ".ec3"}, path.Ext(name))
	data, err := r.fetch(ctx, s.resource, s.sequence)
	_, pts := cutID3(data)
	r.packed = pts != nil || named && err != nil && err != errTooLarge
	// The timestamps of a live stream in fragmented MP4 can exceed the 33 bits of packed audio.
	wider := !video.ended && len(video.segments) > 0 && video.last().init.uri != ""
	r.untimed = named && !r.packed || r.packed && wider
}

// HasTimestamps reports whether the timestamps of separate audio are on the video's clock.
func (r *Rendition) HasTimestamps() bool { return !r.untimed }

// period is the input of one demuxer.
type period struct {
	w       io.Writer
	err     error // of w
	started bool
	init    resource
	audio   packedAudio
}

func (p *period) Write(b []byte) (n int, _ error) {
	p.started = true
	n, p.err = p.w.Write(b)
	return n, p.err
}

// CopyPeriod writes segments to w for as long as they continue one another. A segment that is missing leaves a gap in the
// timestamps. After a discontinuity CopyPeriod returns nil, and the next call needs a new demuxer. It returns io.EOF after
// the last segment, and ErrEmpty if it has written nothing by then.
func (r *Rendition) CopyPeriod(ctx context.Context, w io.Writer) error {
	for to := (&period{w: w}); ; {
		s, err := r.await(ctx)
		// Segments that have left the playlist may have included a discontinuity. Paired renditions must agree on their periods.
		missed := s.sequence != r.next && !r.paired
		switch {
		case err == io.EOF && !r.played && r.skipErr != nil:
			return r.skipErr
		case err == io.EOF && !to.started:
			return ErrEmpty
		case err != nil:
			return err
		case to.started && (s.discontinuity || r.restarted || s.init != to.init || missed):
			return nil
		}
		if r.next, r.restarted, to.init = s.sequence+1, false, s.init; s.gap {
			continue
		}
		if r.skipErr = r.copy(ctx, to, s); r.skipErr == nil {
			r.played, r.skipped = true, 0
			continue
		}
		if r.skipped++; cmp.Or(to.err, ctx.Err()) != nil || r.skipped > maxSkippedSegments {
			return r.skipErr
		}
		r.log.Warn("an ingress skips an HLS segment", "sequence", s.sequence, "error", r.skipErr)
	}
}

// await returns the next segment.
func (r *Rendition) await(ctx context.Context) (segment, error) {
	for reloaded, availableAt := false, time.Now(); ; reloaded = true {
		if s, ok := r.list.find(r.next); ok {
			return s, nil
		}
		if r.list.ended {
			return segment{}, io.EOF
		}
		if reloaded {
			if !pause.For(ctx, min(max(r.list.targetDuration/2, minReloadInterval), maxReloadInterval)) {
				return segment{}, ctx.Err()
			}
		}
		if list, err := r.fetchPlaylist(ctx); err == nil {
			availableAt = time.Now()
			r.update(list)
		} else if time.Since(availableAt) > outageTimeout {
			return segment{}, err
		}
	}
}

// update takes a reloaded playlist, after all segments of the previous one have been played. One that ends before the previous
// one comes from a cache or from a packager that has restarted its numbering.
func (r *Rendition) update(list *playlist) {
	if len(list.segments) == 0 {
		r.list.ended = list.ended
		return
	}
	if list.last().sequence < r.next-1 {
		if r.stale++; r.stale <= maxStaleReloads && list.last().sequence >= r.list.segments[0].sequence {
			return
		}
		r.log.Info("the HLS stream of an ingress has restarted")
		r.next, r.restarted, r.keyURI = list.start(), true, ""
		if i := slices.IndexFunc(list.segments, func(s segment) bool { return s.resource == r.list.last().resource }); i >= 0 {
			r.next = list.segments[i].sequence + 1
		}
	}
	r.list, r.stale = list, 0
}
