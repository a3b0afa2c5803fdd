package result

import (
	"fmt"
	"time"
)

// Line is what the simulated participants with one kind of access line have experienced.
type Line struct {
	People int `json:"people"`
	Tally
	Viewing
	Join Hist `json:"join"`
	// The latencies exclude the offsets between the load agents' clocks. SyncOffset is the difference between those of
	// a speaker's audio and video.
	AudioLatency Hist `json:"audio_latency"`
	VideoLatency Hist `json:"video_latency"`
	ChatLatency  Hist `json:"chat_latency"`
	SyncOffset   Hist `json:"sync_offset"`
	// TurnLatency is how late the first packet of a turn's start arrived. A start that was lost entirely has no sample.
	TurnLatency Hist `json:"turn_latency"`
}

// Viewing sums the displayed videos, including the time in which they were stalled.
type Viewing struct {
	WatchedMS float64 `json:"watched_ms"`
	Frames    int64   `json:"frames"`
	Rows      int64   `json:"rows"` // the heights of all frames, in pixels
}

// FPS returns the mean frame rate.
func (v Viewing) FPS() float64 { return 1000 * float64(v.Frames) / max(v.WatchedMS, 1) }

// Height returns the mean height of the frames.
func (v Viewing) Height() int64 { return (v.Rows + v.Frames/2) / max(v.Frames, 1) }

// Format returns the mean resolution and frame rate as text.
func (v Viewing) Format() string {
	if v.Frames == 0 {
		return "-"
	}
	return fmt.Sprintf("%dp, %.1f fps", v.Height(), v.FPS())
}

func (l *Line) merge(o *Line) {
	l.People += o.People
	l.Tally.merge(&o.Tally)
	l.Viewing = Viewing{l.WatchedMS + o.WatchedMS, l.Frames + o.Frames, l.Rows + o.Rows}
	l.Join.Merge(&o.Join)
	l.AudioLatency.Merge(&o.AudioLatency)
	l.VideoLatency.Merge(&o.VideoLatency)
	l.ChatLatency.Merge(&o.ChatLatency)
	l.SyncOffset.Merge(&o.SyncOffset)
	l.TurnLatency.Merge(&o.TurnLatency)
}

// Lines holds lines by name.
type Lines map[string]*Line

// Named returns a line, which it adds if necessary.
func (all *Lines) Named(name string) *Line {
	if *all == nil {
		*all = make(Lines)
	}
	if (*all)[name] == nil {
		(*all)[name] = new(Line)
	}
	return (*all)[name]
}

// Merge adds the participants of another process.
func (all *Lines) Merge(others Lines) {
	for name, l := range others {
		all.Named(name).merge(l)
	}
}

// Total returns the sum over all lines.
func (all Lines) Total() *Line {
	sum := new(Line)
	for _, l := range all {
		sum.merge(l)
	}
	return sum
}

// Turns returns the starts of the speaking turns on all lines.
func (all Lines) Turns() Turns {
	var sum Line
	for _, l := range all {
		sum.Tally.merge(&l.Tally)
		sum.TurnLatency.Merge(&l.TurnLatency)
	}
	return Turns{Start: sum.TurnStart, FirstWord: sum.FirstWord, LatencyP95: sum.TurnLatency.At(95)}
}

// Probe is what a real Chromium among the simulated participants has measured.
type Probe struct {
	Name string `json:"name"`
	Line string `json:"line"`
	// Error says why it has no figures, or incomplete ones.
	Error        string  `json:"error,omitempty"`
	FirstFrameMS float64 `json:"first_frame_ms"` // from its first attempt to join; 0 without video
	Viewing
	Freezes  int64   `json:"freezes"`
	FrozenMS float64 `json:"frozen_ms"`
	// ConcealedSamples is the part of SpeechSamples that the browser had to make up.
	SpeechSamples    int64 `json:"speech_samples"`
	ConcealedSamples int64 `json:"concealed_samples"`
}

// Frozen returns the fraction of the viewing time in which video was frozen.
func (p Probe) Frozen() float64 { return p.FrozenMS / max(p.WatchedMS, p.FrozenMS, 1) }

// Concealed returns the fraction of the speech that was concealed.
func (p Probe) Concealed() float64 {
	return float64(p.ConcealedSamples) / float64(max(p.SpeechSamples, 1))
}

// probeMetrics describes the worst probes, and the fraction of those without an error.
func (r *Result) probeMetrics() (working, frozen, concealed metric, firstFrames Hist) {
	for _, p := range r.Probes {
		working.samples++
		if p.Error == "" {
			working.value++
		}
		frozen = metric{max(frozen.value, p.Frozen()), frozen.samples + int64(p.WatchedMS)}
		concealed = metric{max(concealed.value, p.Concealed()), concealed.samples + p.SpeechSamples}
		if p.FirstFrameMS > 0 {
			firstFrames.Add(time.Duration(p.FirstFrameMS * float64(time.Millisecond)))
		}
	}
	working.value /= float64(max(working.samples, 1))
	return working, frozen, concealed, firstFrames
}
