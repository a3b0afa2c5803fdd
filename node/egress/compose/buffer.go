package compose

import (
	"bufio"
	"errors"
	"image"
	"os"
	"slices"
	"sort"
	"time"

	"maille/node/egress/file"
)

// maxBufferSize and maxBufferFrames limit what is held for a publisher that sends no keyframes. They allow for a minute
// at 8 Mbit/s and 60 frames per second. Beyond them, the video is not shown until its next keyframe.
const maxBufferSize, maxBufferFrames = 64 << 20, 3600

// trackBuffer holds a track's frames, starting at the last keyframe before the current clip.
type trackBuffer struct {
	track   file.Track
	frame   image.Point   // size of the latest keyframe
	samples []file.Sample // empty while waiting for a keyframe
	size    int           // of samples, in bytes
	resume  time.Duration // earlier frames are dropped
}

// drop discards the frames, and all further ones until the first keyframe after resume.
func (r *trackBuffer) drop(resume time.Duration) {
	r.samples, r.size, r.resume = nil, 0, max(r.resume, resume)
}

// current returns the index of the frame that is on screen at the given time, or 0 if the first frame is later.
func (r *trackBuffer) current(at time.Duration) int {
	return max(sort.Search(len(r.samples), func(i int) bool { return r.samples[i].Time > at })-1, 0)
}

// keyframe returns the index of the frame at which decoding must start in order to show the given time.
func (r *trackBuffer) keyframe(at time.Duration) int {
	i := r.current(at)
	for i > 0 && !r.samples[i].Key {
		i--
	}
	return i
}

// trim drops the frames that are not needed to decode from the given time on.
func (r *trackBuffer) trim(from time.Duration) {
	i := r.keyframe(from)
	for _, old := range r.samples[:i] {
		r.size -= len(old.Data)
	}
	r.samples = slices.Delete(r.samples, 0, i)
}

// excerpt returns the frames that are needed to show an interval, followed by a keyframe after its end. ffmpeg shows a
// frame until the next one, so without that keyframe it would never show the last frame, which may be the only one of a
// still screen share.
func (r *trackBuffer) excerpt(from, to time.Duration) *trackBuffer {
	samples := slices.Clone(r.samples[r.keyframe(from) : r.current(to)+1])
	last := samples[0]
	last.Time = max(to, samples[len(samples)-1].Time) + time.Second
	return &trackBuffer{track: r.track, samples: append(samples, last)}
}

// offset converts a time in the recording to a time in the file that write creates.
func (r *trackBuffer) offset(at time.Duration) time.Duration {
	return (at - r.samples[0].Time).Truncate(time.Millisecond)
}

// write writes the frames to a Matroska file.
func (r *trackBuffer) write(path string) error {
	p := file.Chunk{Tracks: []file.Track{r.track}}
	for _, s := range r.samples {
		s.Time = r.offset(s.Time)
		p.Samples, p.End = append(p.Samples, s), s.Time
	}
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriter(out)
	return errors.Join(p.Write(buffered), buffered.Flush(), out.Close())
}
