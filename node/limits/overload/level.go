package overload

import "maille/mesh/view"

// Usage is the use that a node makes of its machine. Each value is a fraction of what is available, from 0 to 1.
type Usage struct {
	// CPU includes ffmpeg. OwnCPU includes it only under a CPU quota, where ffmpeg cannot yield to the node.
	CPU, OwnCPU float64
	// Memory includes ffmpeg.
	Memory float64
}

// thresholds holds, for each Work, the usage at which it is refused.
//
// ffmpeg runs at a low priority and yields the CPU to the node, so its CPU time is a reason to refuse recordings, but
// not meetings. The memory thresholds are lower because the garbage collector needs room above the live heap.
var thresholds = [numWork]Usage{
	Recording: {CPU: 0.80, OwnCPU: 0.80, Memory: 0.70},
	Room:      {CPU: never, OwnCPU: 0.90, Memory: 0.78},
	Join:      {CPU: never, OwnCPU: 0.95, Memory: 0.85},
}

const (
	// never is a threshold that no usage reaches.
	never = 2
	// hysteresis is how far the usage must fall below a threshold before the work is accepted again.
	hysteresis = 0.05
	// smoothing is the weight of a new CPU sample. With a sample every 2 s, a burst of 4 s refuses nothing, and a
	// saturated node refuses joins after 10 s.
	smoothing = 0.5
)

// Detector derives the overload level from samples of the usage. The zero value is ready to use.
type Detector struct {
	smoothed Usage
	level    view.Overload
}

// Unshed returns the usage to assume for a sample that was taken at a shed level. The CPU time that shedding frees is not
// spare capacity, so the usage cannot fall while video is reduced.
func (d *Detector) Unshed(u Usage, level Shed) Usage {
	if level >= ShedFrameRate {
		u.CPU, u.OwnCPU = max(u.CPU, d.smoothed.CPU), max(u.OwnCPU, d.smoothed.OwnCPU)
	}
	return u
}

// Add takes the next sample and returns the level.
func (d *Detector) Add(u Usage) view.Overload {
	s := &d.smoothed
	s.CPU += (u.CPU - s.CPU) * smoothing
	s.OwnCPU += (u.OwnCPU - s.OwnCPU) * smoothing
	s.Memory = u.Memory
	level := view.AcceptsAll
	for w := range numWork {
		t, margin := thresholds[w], 0.0
		if w.RefusedAt(d.level) {
			margin = hysteresis
		}
		if s.CPU+margin >= t.CPU || s.OwnCPU+margin >= t.OwnCPU || s.Memory+margin >= t.Memory {
			level = view.Overload(w) + 1
		}
	}
	d.level = level
	return level
}
