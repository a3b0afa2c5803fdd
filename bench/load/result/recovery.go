package result

import "time"

// Period is a span of the timeline.
type Period struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

const (
	// steadyTime is how long the quality is observed before a fault, and how long it must last afterwards.
	steadyTime = 3 * time.Second
	// fullQualityShare allows for varying frame sizes. Dropping a layer costs at least a quarter of a video's bitrate.
	fullQualityShare = 0.95
)

// Recovery returns the time from the end of each Starved period until the start of full quality, with a resolution of one
// second. The quality is full if no video is frozen and the subscribers receive the bitrate that they had before. If it
// does not return after one of the periods, the result is empty, which fails any goal.
func (r *Result) Recovery() (all Hist) {
	for _, p := range r.Starved {
		took, ok := r.recoveryFrom(p)
		if !ok {
			return Hist{}
		}
		all.Add(took)
	}
	return all
}

func (r *Result) recoveryFrom(p Period) (took time.Duration, ok bool) {
	var bytes, seconds float64 // before the period
	var steady time.Duration
	for i := range r.Seconds {
		s := &r.Seconds[i]
		end := r.Begun.Add(time.Duration(s.Unix-r.Seconds[0].Unix+1) * time.Second)
		switch before := p.Start.Sub(end); {
		case before >= 0 && before < steadyTime:
			bytes, seconds = bytes+float64(s.Bytes), seconds+1
		case !end.After(p.End) || bytes == 0:
		case s.Frozen > 0 || float64(s.Bytes) < fullQualityShare*bytes/seconds:
			steady = 0
		default:
			if steady += time.Second; steady == steadyTime {
				return max(end.Sub(p.End)-steady, 0), true
			}
		}
	}
	return 0, false
}
