package cast

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// SharedFiles stores files that other nodes may have written, or may still be writing.
type SharedFiles interface {
	Files
	// Update replaces a file with the result of change, unless change returns an error. change receives the current
	// content, or nil if it may not be read, and may be called more than once. exists is false if the file is known to be
	// missing.
	Update(ctx context.Context, name string, change func(current []byte, exists bool) ([]byte, error)) (location string, err error)
	// Size returns the size of a file in bytes.
	Size(ctx context.Context, name string) (int64, error)
}

// SegmentResults describes the state of the HLS output.
type SegmentResults struct {
	// Playlists lists the full playlists, oldest first. There are several if a node took over and could not read the
	// previous node's playlist.
	Playlists []*livekit.SegmentsInfo
	// Incomplete is set when the output has ended, and says what it lacks. It is "" if one playlist holds everything.
	Incomplete string
	// Err is why the final playlists could not be stored.
	Err error
}

// newSegment is a segment that this node has stored.
type newSegment struct {
	segment
	after string // URI of the segment that it continues, or ""
	size  int64
}

// index maintains the playlists in the storage. Every write starts from the stored playlist, which is how a node
// continues the playlist of its predecessor and leaves that of its successor alone.
type index struct {
	Segments
	log       *slog.Logger
	onUpdate  func(SegmentResults)
	earlier   []*livekit.SegmentsInfo // playlists that this node cannot read
	info      *livekit.SegmentsInfo
	inherited bool         // another node may have written the playlist that info names
	list      *playlist    // as last written; nil before that
	unlisted  []newSegment // stored, but not yet in list
	stored    int
	attempted bool // the current write may have reached the storage
}

var (
	errSuperseded = errors.New("another node has taken over the playlist")
	errUnreadable = errors.New("the previous node's playlist cannot be read")
)

// maxUnreported is how many segments a predecessor is assumed to have stored at most after its last report. It reports
// every second, so there are more than a few only after a network partition.
const maxUnreported = 1000

func newIndex(s Segments, log *slog.Logger, onUpdate func(SegmentResults)) *index {
	x := &index{
		Segments: s, log: log, onUpdate: onUpdate,
		info: &livekit.SegmentsInfo{PlaylistName: s.Playlist, LivePlaylistName: s.Live},
	}
	if n := len(s.Before); n > 0 {
		x.earlier, x.info = slices.Clone(s.Before[:n-1]), proto.CloneOf(s.Before[n-1])
		x.inherited = true
	}
	x.report("", nil)
	return x
}

func (x *index) report(incomplete string, err error) {
	x.onUpdate(SegmentResults{Playlists: append(slices.Clone(x.earlier), proto.CloneOf(x.info)), Incomplete: incomplete, Err: err})
}

// add adds a stored segment to the playlists. If that fails, the next call adds it.
func (x *index) add(ctx context.Context, s newSegment) error {
	x.unlisted, x.stored = append(x.unlisted, s), x.stored+1
	err := x.write(ctx, false)
	x.report("", nil)
	return err
}

// end ends the playlists. count is the number of segments that this node has tried to store.
func (x *index) end(ctx context.Context, count int) error {
	var problems []string
	err := x.write(ctx, true)
	if err == nil {
		err = x.defendEnd(ctx)
	}
	switch {
	case errors.Is(err, errSuperseded):
		problems, err = append(problems, err.Error()), nil
	case errors.Is(err, errUnreadable):
		problems, err = append(problems, "it has no end tag, because its node has failed and no other node can read it"+sharingAdvice), nil
	case err != nil:
		err = fmt.Errorf("cannot store the HLS playlist: %w", err)
	case len(x.earlier) > 0:
		problems = append(problems, fmt.Sprintf("it is split into the %d playlists in segment_results, of which only the last has an end tag, "+
			"because a node took over and could not read the earlier segments", len(x.earlier)+1)+sharingAdvice)
	}
	if lost := count - x.stored; lost > 0 {
		problems = append(problems, fmt.Sprintf("the storage rejected %d of the segments; see the log of the recording node for the cause", lost))
	}
	incomplete := ""
	if len(problems) > 0 {
		incomplete = "the HLS playlist is incomplete: " + strings.Join(problems, "; also, ")
	}
	x.report(incomplete, err)
	return err
}

const sharingAdvice = "; use a record.dir that all nodes share, or S3 with the s3:GetObject permission"

// write stores the playlists.
func (x *index) write(ctx context.Context, ended bool) error {
	self, start := x.Writer(), time.Now()
	x.attempted = false
	err := x.writeBoth(ctx, self, ended)
	if x.attempted && time.Since(start) >= slowWriteLimit {
		late := x.undoLateWrite(ctx, self)
		if errors.Is(late, errSuperseded) {
			return late
		}
		if late != nil {
			x.log.Warn("cannot check whether a slow write has replaced another node's HLS playlist", "err", late)
		}
	}
	if err != nil || !x.contested(self) {
		return err
	}
	return x.restore(ctx, x.copyName(self.Term), *x.list, x.list.event(x.target()))
}

func (x *index) writeBoth(ctx context.Context, self Writer, ended bool) error {
	err := x.writeFull(ctx, self, ended)
	if errors.Is(err, errUnreadable) && len(x.unlisted) > 0 {
		x.earlier, x.inherited = append(x.earlier, x.info), false
		x.info = &livekit.SegmentsInfo{PlaylistName: fmt.Sprintf("%s-%d.m3u8", stem(x.Playlist), len(x.earlier)+1), LivePlaylistName: x.Live}
		err = x.writeFull(ctx, self, ended)
	}
	if err != nil || x.Live == "" {
		return err
	}
	location, err := x.Files.Update(ctx, x.Live, func(current []byte, _ bool) ([]byte, error) {
		if stored, ok := x.parse(current, self); ok && stored.writer.beats(self) {
			return nil, errSuperseded
		}
		return x.list.live(x.target()), nil
	})
	if err == nil {
		x.info.LivePlaylistLocation = location
	}
	return err
}

// writeFull appends the unlisted segments to the full playlist.
func (x *index) writeFull(ctx context.Context, self Writer, ended bool) error {
	var next, copied playlist
	if x.list == nil && x.contested(self) { // the predecessor may have failed before it could undo a late write
		var err error
		copied, err = x.latestCopy(ctx, self, self.Term-min(self.Term, termsSearched), self.Term-1)
		if err != nil {
			return err
		}
	}
	location, err := x.Files.Update(ctx, x.info.PlaylistName, func(current []byte, exists bool) ([]byte, error) {
		base, err := x.base(current, exists, self)
		if err != nil {
			return nil, err
		}
		if copied.writer != (Writer{}) && copied.newerThan(base) {
			base = copied
		}
		next, x.attempted = extend(base, x.unlisted, self, ended), true
		return next.event(x.target()), nil
	})
	if err != nil {
		return err
	}
	x.account(ctx, next)
	x.list, x.unlisted, x.info.PlaylistLocation = &next, nil, location
	return nil
}

// parse returns a stored playlist if it belongs to this recording, and not to an earlier one with the same file names.
func (x *index) parse(data []byte, self Writer) (playlist, bool) {
	p, ok := parsePlaylist(data)
	return p, ok && p.writer.Egress == self.Egress
}

// base returns the playlist to append to, given what the storage holds.
func (x *index) base(current []byte, exists bool, self Writer) (playlist, error) {
	stored, ok := x.parse(current, self)
	switch {
	case ok && stored.writer.beats(self):
		return playlist{}, errSuperseded
	case ok && (x.list == nil || stored.writer.beats(x.list.writer)):
		return stored, nil
	case x.list != nil: // this also repairs a late write by a predecessor
		return *x.list, nil
	case x.info.SegmentCount > 0, x.inherited && exists && current == nil: // the count can lag behind the playlist
		return playlist{}, errUnreadable
	}
	var p playlist
	for _, part := range x.earlier {
		p.sequence += int(part.SegmentCount) + maxUnreported // the live playlist must not reuse a number
		p.discontinuities = max(int(self.Term)-1, 0)         // one for each earlier takeover
	}
	return p, nil
}

// extend returns p with more segments. It skips those that p lists already, because a write can succeed although it
// returns an error.
func extend(p playlist, more []newSegment, self Writer, ended bool) playlist {
	p.segments = slices.Clone(p.segments)
	for _, s := range more {
		if p.lists(s.uri) {
			continue
		}
		s.writer, s.discontinuity = self, p.sequence > 0
		if n := len(p.segments); n > 0 {
			s.discontinuity = p.segments[n-1].uri != s.after
		}
		p.segments = append(p.segments, s.segment)
	}
	p.writer, p.ended = self, ended
	return p
}

// account updates the results for a new version of the playlist.
func (x *index) account(ctx context.Context, p playlist) {
	if len(p.segments) == 0 {
		return
	}
	for _, s := range x.unlisted {
		x.info.Size += s.size
	}
	adopted := p.segments[:max(len(p.segments)-len(x.unlisted), 0)]
	unreported := adopted[min(max(int(x.info.SegmentCount), 0), len(adopted)):]
	for _, s := range unreported[:min(len(unreported), maxUnreported)] {
		if size, err := x.Files.Size(ctx, resolveURI(x.Playlist, s.uri)); err == nil {
			x.info.Size += size
		}
	}
	x.info.Duration = 0
	for _, s := range p.segments {
		x.info.Duration += int64(s.length)
	}
	last := p.segments[len(p.segments)-1]
	x.info.SegmentCount, x.info.StartedAt, x.info.EndedAt = int64(len(p.segments)), p.segments[0].at.UnixNano(), last.at.Add(last.length).UnixNano()
}
