package ledger

import (
	"slices"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

// tile is a video that a subscriber displays.
type tile struct {
	script.Tile
	shown, resized time.Duration // when it appeared, and when it got its size
	missing        time.Duration // the current gap
	sampled        time.Duration // when frames was read
	frames         int64
	frameCredit    time.Duration // how far ahead the frames reach
	speech         speech
}

// Tiles returns the videos that the subscriber displays, and the number of videos on all of its pages.
func (s *Subscriber) Tiles() (tiles []script.Tile, others int) {
	for _, t := range s.tiles {
		tiles = append(tiles, t.Tile)
	}
	return tiles, s.others
}

// arrange updates the tiles of each subscriber whose page has changed, or of all if the room's videos have.
func (l *Ledger) arrange(now time.Duration) {
	l.scratch = l.script.Videos(l.scratch[:0], l.options.Layout, now)
	changed := !slices.Equal(l.scratch, l.videos)
	l.videos, l.scratch = l.scratch, l.videos
	for _, s := range l.subscribers {
		if l.script.Members[s.member].Subscribes && (changed || s.page != s.Page) {
			l.arrangeFor(s, now)
		}
	}
}

func (l *Ledger) arrangeFor(s *Subscriber, now time.Duration) {
	tiles, others := l.options.Layout.Tiles(l.videos, s.member, s.Page)
	s.page, s.others = s.Page, others
	if slices.EqualFunc(tiles, s.tiles, func(a script.Tile, b tile) bool { return a == b.Tile }) {
		return
	}
	before := make(map[script.Video]tile, len(s.tiles))
	for _, t := range s.tiles {
		before[t.Video] = t
	}
	s.tiles = s.tiles[:0]
	for _, wanted := range tiles {
		t, known := before[wanted.Video]
		if !known {
			t.shown = now
		}
		if t.Tile != wanted {
			t.Tile, t.resized = wanted, now
		}
		s.tiles = append(s.tiles, t)
	}
	s.changed()
}

// auditVideo takes each tile's current state for the time that has elapsed since the last sample.
func (l *Ledger) auditVideo(now, elapsed time.Duration) {
	for _, s := range l.subscribers {
		if !l.settled(s.member, now) {
			continue
		}
		for i := range s.tiles {
			if t := &s.tiles[i]; now-t.shown >= tileGrace && l.settled(t.Member, now) {
				l.auditTile(s, t, now, elapsed)
			}
		}
	}
}

func (l *Ledger) auditTile(s *Subscriber, t *tile, now, elapsed time.Duration) {
	p := s.receiver.Playing(t.Video)
	l.count(result.Video, t.Member, s, elapsed.Milliseconds(), p.Height > 0)
	s.video.note(&t.missing, elapsed, p.Height > 0)
	frames, continued := p.Frames-t.frames, t.sampled == l.audited
	t.frames, t.sampled = p.Frames, now
	if continued {
		s.line.WatchedMS += float64(now-l.audited) / float64(time.Millisecond)
		s.line.Frames, s.line.Rows = s.line.Frames+frames, s.line.Rows+frames*int64(p.Height)
	}
	if p.Height == 0 {
		return
	}
	l.auditTiming(s, t, p, now, elapsed)
	if now-t.resized < tileGrace {
		return
	}
	l.count(result.Resolution, t.Member, s, elapsed.Milliseconds(), p.Height >= l.wantedHeight(t.Size))
	if continued {
		l.auditFrames(s, t, frames, now, elapsed)
	}
}

// wantedHeight returns the height of the smallest published layer that fills a tile, or else of the largest.
func (l *Ledger) wantedHeight(tile script.Size) (height int) {
	for _, height = range l.options.Heights {
		if tile.FilledBy(height) {
			break
		}
	}
	return height
}
