package recorder

import (
	"bytes"
	"context"
	"iter"
	"maps"
	"time"

	"maille/node/egress/file"
)

// maybeCut ends the current chunk when it is due, preferably just before a keyframe.
func (r *Recorder) maybeCut(now int64) {
	if !r.started {
		return
	}
	if r.cfg.Live {
		if time.Duration(now-r.keyframeAt) >= chunkDuration { // the compositor decodes from the last keyframe
			r.keyframeAt = now
			for _, in := range r.inputs {
				in.reader.Keyframe()
			}
		}
		// Clips end on a fixed schedule. If chunks drifted against it, clips would be ready up to a chunk later than
		// the first one, which would use up the delay that a stream keeps for slow encoding.
		if length := int64(liveChunkDuration); (now-r.origin)/length > (r.since-r.origin)/length {
			r.cut(now, true)
		}
		return
	}
	switch age := time.Duration(now - r.since); {
	case age >= chunkDuration:
		r.cut(now, true)
	case age >= keyframeAfter:
		r.cutAtKeyframe(now)
	case time.Duration(now-r.drafted) >= draftInterval && r.writer.idle():
		r.drafted = now
		r.cut(now, false)
	}
}

// cutAtKeyframe ends the chunk just before a keyframe that has just arrived. Until one arrives, it keeps requesting
// one.
func (r *Recorder) cutAtKeyframe(now int64) {
	for _, in := range r.inputs {
		in.reader.Keyframe()
	}
	for i := len(r.pending) - 1; i >= 0; i-- {
		p := r.pending[i]
		if !r.video(p.track) {
			continue
		}
		if p.key && p.time() >= r.since+int64(keyframeAfter) {
			next := append([]pending(nil), r.pending[i:]...)
			r.pending = r.pending[:i]
			r.cut(now, true)
			r.pending = append(r.pending, next...)
		}
		return
	}
}

// time returns the sample's time on the relay.Now clock.
func (p pending) time() int64 {
	if p.participant == nil {
		return p.at
	}
	return p.participant.Time(p.stamp)
}

func (r *Recorder) video(track int) bool { return r.tracks[track-1].Video() }

// maxLead is how far after the end of its chunk a sample may be dated and still be kept for the next one. Clock
// corrections account for 120 ms; beyond that, the publisher's timestamps are wrong.
const maxLead = time.Second

// cut stores the current chunk up to now. Unless final is set, this is a draft that a longer version later replaces.
func (r *Recorder) cut(now int64, final bool) {
	if final {
		for _, p := range r.clocks {
			p.Settle()
		}
	}
	chunk := file.Chunk{Tracks: r.tracks, End: time.Duration(now - r.origin)}
	chunk.OriginNs, chunk.Start = r.originNs, min(time.Duration(r.since-r.origin), chunk.End)
	chunk.Idle = r.flow.idle.Shift(-time.Duration(r.origin))
	latest := maps.Clone(r.latest)
	var later []pending            // for the next chunk
	deferred := make(map[int]bool) // tracks that have a sample in later
	for _, p := range r.pending {
		// Decoders need a track's frames in order, even after its clock has been corrected. Muxers also reject video
		// frames with equal timestamps, which Matroska stores in milliseconds.
		earliest, follows := latest[p.track]
		if follows && r.video(p.track) {
			earliest += time.Millisecond
		}
		switch at := max(time.Duration(p.time()-r.origin), earliest); {
		case !final || at <= chunk.End && !deferred[p.track]:
			latest[p.track] = at
			chunk.Samples = append(chunk.Samples, file.Sample{Track: p.track, Time: at, Key: p.key, Data: p.data})
		case at <= chunk.End+maxLead:
			later, deferred[p.track] = append(later, p), true
		}
	}
	var b bytes.Buffer
	if err := chunk.Write(&b); err != nil {
		r.cfg.Log.Error("failed to encode recording chunk", "err", err)
	}
	r.writer.put(file.ChunkName(r.cfg.Writer, r.index), b.Bytes(), final)
	if final {
		r.index++
		r.latest, r.flow.idle = latest, nil
		r.pending, r.since, r.drafted = later, now, now
	}
}

// Stored yields the names of the Recorder's chunks as they are stored, until it has stopped or ctx is done.
func (r *Recorder) Stored(ctx context.Context) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := 0; r.writer.await(ctx, i+1); i++ {
			if !yield(file.ChunkName(r.cfg.Writer, i)) {
				return
			}
		}
	}
}
