package feed

import (
	"cmp"
	"sort"
	"time"
)

const (
	// endlessSpan is the end of a span that lasts as long as its track.
	endlessSpan = 10_000 * time.Hour
	// editTolerance covers the rounding between timescales. QuickTime counts a movie's time in 1/600 s.
	editTolerance = 2 * time.Millisecond
)

// movieSpan is a period of the presentation.
type movieSpan struct {
	Start, End time.Duration
	// Media is the time in the track's media that is shown at Start.
	Media time.Duration
}

// Shows reports whether a frame with the given presentation time is in the span.
func (s movieSpan) Shows(pts time.Duration) bool {
	return pts >= s.Start-editTolerance && pts < s.End-editTolerance
}

// movieClip is a part of a movie without a cut.
type movieClip struct{ Video, Audio movieSpan }

// Clips returns at least one clip, and several if the edit list removes or reorders parts in the middle.
func (m *movie) Clips() (clips []movieClip) {
	leading, audio := m.spans(cmp.Or(m.video, m.audio)), m.spans(m.audio)
	if !hasCut(leading) {
		return []movieClip{{coverSpans(leading), coverSpans(audio)}}
	}
	for _, v := range leading {
		c := movieClip{Video: v}
		// The audio is cut at about the same times, so one of its spans belongs to this clip.
		if i := sort.Search(len(audio), func(i int) bool { return audio[i].End > (v.Start+v.End)/2 }); i < len(audio) {
			a := audio[i]
			start := max(a.Start, v.Start)
			c.Audio = movieSpan{start, min(a.End, v.End), a.Media + start - a.Start}
		}
		clips = append(clips, c)
	}
	return clips
}

// spans returns the non-empty edits of a track, which may be nil. The index of a fragmented file is written before its
// length is known, so its edits do not end it.
func (m *movie) spans(t *mp4Track) (spans []movieSpan) {
	var at time.Duration
	for i := 0; t != nil && !m.fragmented && i < len(t.edits.Entries); i++ {
		end := min(at+movieDuration(t.edits.GetSegmentDuration(i), m.header.Timescale), endlessSpan)
		if media := t.edits.GetMediaTime(i); media >= 0 && end > at {
			spans = append(spans, movieSpan{at, end, movieDuration(uint64(media), t.media.Timescale)})
		}
		at = end
	}
	if spans == nil {
		return []movieSpan{{End: endlessSpan}}
	}
	return spans
}

func hasCut(spans []movieSpan) bool {
	for i, next := range spans[1:] {
		if s := spans[i]; (s.Media + s.End - s.Start - next.Media).Abs() > editTolerance {
			return true
		}
	}
	return false
}

func coverSpans(spans []movieSpan) movieSpan {
	return movieSpan{spans[0].Start, spans[len(spans)-1].End, spans[0].Media}
}
