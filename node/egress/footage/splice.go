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

// splice merges the samples of writers that recorded the same participant into one audio and one video sequence. Each
// stays with its writer until another one has a keyframe and continues for longer without a hole.
func splice(writers []iter.Seq[file.Sample], track func(number int) file.Track) iter.Seq[file.Sample] {
	return func(yield func(file.Sample) bool) {
		if len(writers) == 1 {
			writers[0](yield)
			return
		}
		var queues []*queue
		for _, samples := range writers {
			next, stop := iter.Pull(samples)
			defer stop()
			queues = append(queues, &queue{next: next, track: track})
		}
		lines := map[bool]*line{false: {}, true: {}} // by whether it is video
		for q := earliest(queues); q != nil; q = earliest(queues) {
			s := q.samples[0]
			q.samples = q.samples[1:]
			t := track(s.Track)
			if t.Codec == file.Notes || !lines[t.Video()].accepts(q, s, t.Video()) {
				continue
			}
			if l := lines[true]; t.Video() && l.writer != nil && l.writer != q && s.Time == l.last {
				s.Time += time.Millisecond // muxers reject video frames with equal times
			}
			fresh := lines[t.Video()].add(q, s)
			if fresh && !yield(s) {
				return
			}
		}
	}
}

// line is the audio or the video of the output.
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

func (l *line) accepts(q *queue, s file.Sample, video bool) bool {
	switch {
	case l.writer == nil || l.writer == q:
		return true
	case video && !s.Key || s.Time < l.last:
		return false
	}
	current := l.writer.reach(l.last, s.Time+lookahead, video)
	return current < s.Time-switchMargin || q.reach(s.Time, s.Time+lookahead, video) > current+switchMargin
}

// queue holds the next samples of a writer.
type queue struct {
	next    func() (file.Sample, bool)
	track   func(number int) file.Track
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

// reach returns how far the writer's audio or video continues without a hole after a sample at from, up to limit.
func (q *queue) reach(from, limit time.Duration, video bool) time.Duration {
	for i := 0; from < limit && q.has(i) && q.samples[i].Time-from < holeSize; i++ {
		if t := q.track(q.samples[i].Track); t.Codec != file.Notes && t.Video() == video {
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
