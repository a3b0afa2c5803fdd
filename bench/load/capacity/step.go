package capacity

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"maille/bench/load/result"
)

// Quality describes the video that participants receive, as means over all displayed videos.
type Quality struct {
	FrameRate float64 `json:"frame_rate"` // decodable frames per second
	Height    float64 `json:"height"`     // pixels
}

// minQuality is the fraction of a single meeting's frame rate and height below which video counts as shed. It leaves
// room for the frames at the edges of a measurement, and for layer switches when the speaker changes.
const minQuality = 0.97

// Step is the measurement of one size.
type Step struct {
	Meetings     int     `json:"meetings"`
	Participants int     `json:"participants"`
	LatencyP50   float64 `json:"latency_p50_ms"`
	LatencyP99   float64 `json:"latency_p99_ms"`
	Loss         float64 `json:"loss"` // fraction of all packets
	Quality
	Mbit           float64 `json:"mbit"` // received by all participants per second
	GeneratorCores float64 `json:"generator_cores"`
	// ServerCores and ServerMemory are sums over the servers, or 0 without their metrics.
	ServerCores  float64 `json:"server_cores,omitempty"`
	ServerMemory int64   `json:"server_memory_bytes,omitempty"`
	// Limit is empty if the size passed. Reasons lists everything that was wrong, starting with Limit.
	Limit   Limit    `json:"limit,omitempty"`
	Reasons []string `json:"reasons,omitempty"`
	// Warnings lists what disturbed the generator's machine. It matters if the server runs there too.
	Warnings []string `json:"warnings,omitempty"`
}

func summarize(meetings int, w *result.Window) Step {
	seconds, latency := w.Ended.Sub(w.Begun).Seconds(), w.Delay()
	s := Step{
		Meetings: meetings, Participants: w.People.Planned, Warnings: w.Tainted,
		LatencyP50: float64(latency.At(50)) / float64(time.Millisecond),
		LatencyP99: float64(latency.At(99)) / float64(time.Millisecond),
		Loss:       result.Count{Received: w.Sound.Received + w.Video.Received, Lost: w.Sound.Lost + w.Video.Lost}.Loss(),
		Mbit:       float64(w.Sound.Bytes+w.Video.Bytes) * 8 / 1e6 / seconds,
	}
	if w.Frames > 0 && w.Videos > 0 {
		s.Quality = Quality{float64(w.Frames) / float64(w.Videos) / seconds, float64(w.Lines) / float64(w.Frames)}
	}
	for _, m := range w.Machines {
		s.GeneratorCores += m.Generator.Seconds() / seconds
	}
	for _, server := range w.Servers {
		s.ServerCores += server.CPU.Seconds() / seconds
		s.ServerMemory += server.Memory
	}
	return s
}

// judge decides whether a size passed. full is the quality of a single meeting. Causes come before their effects: a
// generator that is behind spoils every figure, and missing participants lower the frame rate.
func judge(meetings int, w *result.Window, goals []result.Goal, full Quality) Step {
	s := summarize(meetings, w)
	for _, reason := range w.Behind {
		s.fail(Generator, "%s", reason)
	}
	if missing := w.People.Planned - w.People.Joined; missing > 0 {
		s.fail(Connections, "%d of %d participants were not connected", missing, w.People.Planned)
		s.Reasons = append(s.Reasons, slices.Sorted(maps.Keys(w.People.Errors))...)
	}
	if w.People.Dropped > 0 {
		s.fail(Connections, "%d connections were dropped", w.People.Dropped)
	}
	checks := w.Verdict(goals).Checks
	s.failGoals(checks[:len(goals)])
	s.failShedding(w, full)
	s.failGoals(checks[len(goals):]) // the defaults, which shed video misses too
	return s
}

func (s *Step) failGoals(checks []result.Check) {
	for _, c := range checks {
		if !c.Met {
			s.fail(Goal, "%s: %s", c.Goal, c.Measured)
		}
	}
}

func (s *Step) failShedding(w *result.Window, full Quality) {
	if w.Videos > 0 && w.Frames == 0 {
		s.fail(Shed, "no video could be decoded")
		return
	}
	if s.FrameRate < minQuality*full.FrameRate {
		s.fail(Shed, "the mean frame rate fell from %.1f to %.1f fps", full.FrameRate, s.FrameRate)
	}
	if s.Height < minQuality*full.Height {
		s.fail(Shed, "the mean resolution fell from %.0fp to %.0fp", full.Height, s.Height)
	}
}

func (s *Step) fail(l Limit, format string, args ...any) {
	if s.Limit == "" {
		s.Limit = l
	}
	s.Reasons = append(s.Reasons, fmt.Sprintf(format, args...))
}
