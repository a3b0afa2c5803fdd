package footage

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"maille/node/egress/file"
)

const (
	// lookahead is how far ahead writers are compared. It exceeds the interval between keyframes, so that video can
	// move to another writer before the current one ends.
	lookahead = 10 * time.Second
	// holeSize is the distance between two samples from which a writer has missed some. A silent microphone sends one
	// every 400 ms.
	holeSize = 750 * time.Millisecond
	// switchMargin is how much longer another writer must continue before a track moves to it. Writers date the same
	// packet differently by the latency between their nodes.
	switchMargin = 250 * time.Millisecond
)

// splice merges the samples of writers into one sequence for each track of a composite, or else into one audio and one
// video sequence. Each stays with its writer until another one has a keyframe and continues for longer without a hole.
// composite is nil for any other recording.
func splice(writers []iter.Seq[file.Sample], track func(number int) file.Track, composite *rosters) iter.Seq[file.Sample] {
	lineOf := func(s file.Sample) lineID {
		t := track(s.Track)
		if composite != nil || t.Codec == file.Notes {
			return lineID{t.Video(), t.Number}
		}
		return lineID{video: t.Video()}
	}
	return func(yield func(file.Sample) bool) {
		if len(writers) == 1 {
			writers[0](yield)
			return
		}
		var queues []*queue
		for _, samples := range writers {
			next, stop := iter.Pull(samples)
			defer stop()
			queues = append(queues, &queue{next: next, lineOf: lineOf})
		}
		lines := make(map[lineID]*line)
		for q := earliest(queues); q != nil; q = earliest(queues) {
			s := q.samples[0]
			q.samples = q.samples[1:]
			if track(s.Track).Codec == file.Notes {
				if composite != nil && !yield(composite.combine(slices.Index(queues, q), s)) {
					return
				}
				continue
			}
			id := lineOf(s)
			if lines[id] == nil {
				lines[id] = new(line)
			}
			l := lines[id]
			if !l.accepts(q, s, id) {
				continue
			}
			if id.video && l.writer != nil && l.writer != q && s.Time == l.last {
				s.Time += time.Millisecond // muxers reject video frames with equal times
			}
			if l.add(q, s) && !yield(s) {
				return
			}
		}
	}
}

// lineID identifies a line. track is 0 if the line continues from one track to the next.
type lineID struct {
	video bool
	track int
}

// line is an audio or video sequence of the output.
type line struct {
	writer *queue        // nil before the first sample
	last   time.Duration // time of the last sample
	// recent holds the output of the last holeSize. switched is set until a new writer has had a sample that is not in
	// it.
	recent   []file.Sample
	switched bool
}

// add makes q the line's writer. It reports whether the sample is new, and not the previous writer's at another time.
func (l *line) add(q *queue, s file.Sample) bool {
	for len(l.recent) > 0 && s.Time-l.recent[0].Time > holeSize {
		l.recent = l.recent[1:]
	}
	same := func(other file.Sample) bool { return bytes.Equal(other.Data, s.Data) }
	l.switched = (l.switched || l.writer != q) && slices.ContainsFunc(l.recent, same)
	l.writer, l.last = q, s.Time
	if !l.switched {
		l.recent = append(l.recent, s)
	}
	return !l.switched
}

func (l *line) accepts(q *queue, s file.Sample, id lineID) bool {
	switch {
	case l.writer == nil || l.writer == q:
		return true
	case id.video && !s.Key || s.Time < l.last:
		return false
	}
	current := l.writer.reach(l.last, s.Time+lookahead, id)
	return current < s.Time-switchMargin || q.reach(s.Time, s.Time+lookahead, id) > current+switchMargin
}

// queue holds the next samples of a writer.
type queue struct {
	next    func() (file.Sample, bool)
	lineOf  func(file.Sample) lineID
	samples []file.Sample
}

// has reports whether the writer has a sample at index i, and loads it.
func (q *queue) has(i int) bool {
	for len(q.samples) <= i {
		s, ok := q.next()
		if !ok {
			return false
		}
		q.samples = append(q.samples, s)
	}
	return true
}

// reach returns how far the writer continues a line without a hole after a sample at from, up to limit.
func (q *queue) reach(from, limit time.Duration, id lineID) time.Duration {
	for i := 0; from < limit && q.has(i) && q.samples[i].Time-from < holeSize; i++ {
		if q.lineOf(q.samples[i]) == id {
			from = q.samples[i].Time
		}
	}
	return min(from, limit)
}

// earliest returns the writer with the next sample, or nil if there is none.
func earliest(queues []*queue) (first *queue) {
	for _, q := range queues {
		if q.has(0) && (first == nil || q.samples[0].Time < first.samples[0].Time) {
			first = q
		}
	}
	return first
}
