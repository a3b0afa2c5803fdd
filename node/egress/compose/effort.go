package compose

import (
	"fmt"
	"runtime"
	"time"
)

// effort adapts the encoder settings for live output, lowering them when encoding would otherwise fall behind. The
// settings can change from one clip to the next without interrupting playback.
type effort struct {
	live bool
	step int
}

// The steps of effort, each of which includes those before it.
const (
	fullEffort = iota
	fastestPreset
	// halfMotion repeats every other frame. The output keeps its frame rate.
	halfMotion
)

// observe adjusts the step, given how long a clip took to encode and its length.
func (e *effort) observe(elapsed, length time.Duration) {
	switch {
	case elapsed > length*3/4 && e.step < halfMotion:
		e.step++
	case elapsed < length/4 && e.step > fullEffort:
		e.step--
	}
}

// fpsDivisor returns the factor by which the frame rate of the tiles is reduced.
func (e *effort) fpsDivisor() int {
	if e.step >= halfMotion {
		return 2
	}
	return 1
}

// maxThreads limits the number of cores used to encode a live clip.
const maxThreads = 4

// arguments returns ffmpeg arguments that override earlier ones on the command line.
func (e *effort) arguments() []string {
	if !e.live {
		return nil
	}
	args := []string{"-threads", fmt.Sprint(min(runtime.NumCPU(), maxThreads))}
	if e.step >= fastestPreset {
		// The options keep the coding tools, and therefore the headers, of the usual preset.
		args = append(args, "-preset", "ultrafast", "-coder", "cabac", "-8x8dct", "1", "-deblock", "0:0")
	}
	return args
}
