package mp4

import (
	"cmp"
	"sort"
	"time"
)

const (
	// Endless is the end of a span that lasts as long as its track.
	Endless = 10_000 * time.Hour
	// tolerance covers the rounding between timescales. QuickTime counts a movie's time in 1/600 s.
	tolerance = 2 * time.Millisecond
)

// Span is a period of the presentation.
type Span struct {
	Start, End time.Duration
	// Media is the time in the track's media that is shown at Start.
	Media time.Duration
}

// Shows reports whether a frame with the given presentation time is in the span.
func (s Span) Shows(pts time.Duration) bool { return pts >= s.Start-tolerance && pts < s.End-tolerance }

// Clip is a part of a movie without a cut.
type Clip struct{ Video, Audio Span }

// Clips returns at least one clip, and several if the edit list removes or reorders parts in the middle.
func (m *Movie) Clips() (clips []Clip) {
	leading, audio := m.spans(cmp.Or(m.video, m.audio)), m.spans(m.audio)
	if !hasCut(leading) {
		return []Clip{{cover(leading), cover(audio)}}
	}
	for _, v := range leading {
		c := Clip{Video: v}
		// The audio is cut at about the same times, so one of its spans belongs to this clip.
		if i := sort.Search(len(audio), func(i int) bool { return audio[i].End > (v.Start+v.End)/2 }); i < len(audio) {
			a := audio[i]
			start := max(a.Start, v.Start)
			c.Audio = Span{start, min(a.End, v.End), a.Media + start - a.Start}
		}
		clips = append(clips, c)
	}
	return clips
}

// spans returns the non-empty edits of a track, which may be nil. The index of a fragmented file is written before its
// length is known, so its edits do not end it.
func (m *Movie) spans(t *track) (spans []Span) {
	var at time.Duration
	for i := 0; t != nil && !m.fragmented && i < len(t.edits.Entries); i++ {
		end := min(at+duration(t.edits.GetSegmentDuration(i), m.header.Timescale), Endless)
		if media := t.edits.GetMediaTime(i); media >= 0 && end > at {
			spans = append(spans, Span{at, end, duration(uint64(media), t.media.Timescale)})
		}
		at = end
	}
	if spans == nil {
		return []Span{{End: Endless}}
	}
	return spans
}

func hasCut(spans []Span) bool {
	for i, next := range spans[1:] {
		if s := spans[i]; (s.Media + s.End - s.Start - next.Media).Abs() > tolerance {
			return true
		}
	}
	return false
}

func cover(spans []Span) Span { return Span{spans[0].Start, spans[len(spans)-1].End, spans[0].Media} }
