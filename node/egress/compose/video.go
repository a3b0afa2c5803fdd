package compose

import (
	"cmp"
	"fmt"
	"time"
)

// Video configures video encoding.
type Video struct {
	Width, Height, FPS int
	Bitrate            int    // kbit/s
	Profile            string // H.264 profile
	// KeyframeInterval is the number of frames from one keyframe to the next, or 0 for DefaultKeyframeInterval.
	KeyframeInterval int
	Layout           string // applies when there are several participants

	// Single makes one participant's video fill the frame.
	Single bool
	// Turn lets the output for a single participant switch to portrait if most of the input is portrait.
	Turn bool
	Keep Keep
}

// DefaultKeyframeInterval lets players seek quickly, without spending much of the bitrate on keyframes.
const DefaultKeyframeInterval = 4 * time.Second

func (v Video) keyframeInterval() int {
	return cmp.Or(v.KeyframeInterval, v.frameAt(DefaultKeyframeInterval))
}

// frameAt returns the number of the frame that is on screen at the given time.
func (v Video) frameAt(t time.Duration) int { return int(t * time.Duration(v.FPS) / time.Second) }

// timeOf returns the time at which a frame starts.
func (v Video) timeOf(frame int) time.Duration {
	return time.Duration(frame) * time.Second / time.Duration(v.FPS)
}

// encoder returns the ffmpeg arguments for video encoding. The preset takes half the CPU time of veryfast, for a PSNR
// that is less than 1 dB lower. Clips are joined under one set of headers, so these must not depend on the content or
// the effort.
func (v Video) encoder() []string {
	return []string{
		"-r", fmt.Sprint(v.FPS), "-c:v", "libx264", "-preset", "superfast", "-profile:v", v.Profile, "-pix_fmt", "yuv420p", "-bf", "0", "-threads", "1",
		"-g", fmt.Sprint(v.keyframeInterval()), "-x264-params", "scenecut=0:weightp=0:stitchable=1",
		"-b:v", fmt.Sprintf("%dk", v.Bitrate), "-maxrate", fmt.Sprintf("%dk", v.Bitrate*3/2), "-bufsize", fmt.Sprintf("%dk", v.Bitrate*2),
	}
}
