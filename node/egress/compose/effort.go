package compose

import (
	"fmt"
	"runtime"
	"time"
)

// effort adapts the encoder settings for live output, lowering them when encoding would otherwise fall behind. The
// settings can change from one scene to the next without interrupting playback.
type effort struct {
	live bool
	step int
}

var efforts = []struct {
	arguments []string
	// fpsDivisor is the factor by which the frame rate is reduced.
	fpsDivisor int
}{
	{nil, 1}, // the defaults from Video.encoder
	{[]string{"-preset", "superfast"}, 1},
	{[]string{"-preset", "superfast", "-x264-params", "subme=0:partitions=none"}, 1},
	{[]string{"-preset", "superfast", "-x264-params", "subme=0:partitions=none"}, 2},
}

// initialEffort is the step used for the first live scene.
const initialEffort = 1

// observe adjusts the step, given how long a scene took to encode and its length.
func (e *effort) observe(elapsed, length time.Duration) {
	switch {
	case elapsed > length*3/4 && e.step < len(efforts)-1:
		e.step++
	case elapsed < length/4 && e.step > 0:
		e.step--
	}
}

// fpsDivisor returns the factor by which the frame rate is reduced.
func (e *effort) fpsDivisor() int { return efforts[e.step].fpsDivisor }

// maxThreads limits the number of cores used to encode a live scene.
const maxThreads = 4

// arguments returns ffmpeg arguments that override earlier ones on the command line.
func (e *effort) arguments() []string {
	if !e.live {
		return nil
	}
	return append([]string{"-threads", fmt.Sprint(min(runtime.NumCPU(), maxThreads))}, efforts[e.step].arguments...)
}
