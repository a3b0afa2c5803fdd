package footage

import (
	"context"
	"slices"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/timeline"
)

const (
	// maxKeyframeSearch is how many earlier chunks are searched for the keyframe that a remainder's video depends on.
	// Recorders ask for one every 5 s, and chunks last at least 2 s.
	maxKeyframeSearch = 12
	// minCompositeSize is the least media for which a composite gets a further file. Less than that is the overlap of
	// two nodes that saw the same meeting.
	minCompositeSize = time.Second
)

// Remainder selects the media of a writer that is later than held, from the keyframes that it depends on. It returns
// nil if there is none. It ignores o.OriginNs and o.End.
func (a *Archive) Remainder(ctx context.Context, w Writer, held time.Duration, o Options) (*Selection, error) {
	if held >= min(w.lastMedia, o.Cut) {
		return nil, nil
	}
	scan := remainderScan{held: held, until: min(w.End, o.Cut), from: NoLimit, tracks: make(map[uint64]bool)}
	first := len(w.Chunks)
	for searched := 0; first > 0 && searched < maxKeyframeSearch; {
		first--
		c, err := a.read(ctx, w.Chunks[first])
		if err != nil {
			return nil, err
		}
		if c == nil {
			continue
		}
		scan.add(c)
		if c.End > held {
			continue
		}
		searched++
		if !scan.needsKeyframe() {
			break
		}
	}
	if len(scan.media) == 0 || o.Composite && scan.media.Total() < minCompositeSize {
		return nil, nil
	}
	if o.Composite { // the layout depends on all earlier notes
		first = 0
	}
	o.OriginNs = w.OriginNs
	s := a.newSelection(o)
	s.add(w, w.Chunks[first:])
	s.from, s.end = scan.from, scan.from
	s.omit(func(t file.Track) bool {
		_, used := scan.tracks[t.UID]
		return !used && t.Codec != file.Notes
	})
	return s, nil
}

// remainderScan looks at a writer's chunks from the last to the first.
type remainderScan struct {
	held, until time.Duration
	media       timeline.Spans // of the samples between held and until, at negated times, so that they ascend
	from        time.Duration  // the earliest sample that is needed
	// tracks holds, by UID, whether the earliest needed sample of a track is a keyframe.
	tracks map[uint64]bool
}

func (r *remainderScan) add(c *file.Chunk) {
	tracks := make(map[int]file.Track)
	for _, t := range c.Tracks {
		tracks[t.Number] = t
	}
	for _, s := range slices.Backward(c.Samples) {
		t := tracks[s.Track]
		decodable, used := r.tracks[t.UID]
		switch {
		case t.Codec == file.Notes || s.Time > r.until:
			continue
		case s.Time > r.held:
			r.media.Add(timeline.Span{From: -s.Time, To: -s.Time}, minCompositeSize)
		case !used || decodable:
			continue
		}
		r.tracks[t.UID], r.from = s.Key || !t.Video(), min(r.from, s.Time)
	}
}

func (r *remainderScan) needsKeyframe() bool {
	for _, decodable := range r.tracks {
		if !decodable {
			return true
		}
	}
	return false
}
