package sizing

import (
	"math/rand/v2"
	"slices"
)

// draw returns a random index, with probability proportional to its weight. At least one weight must be positive.
func draw(r *rand.Rand, weights []float64) (index int) {
	sum := 0.0
	for i, w := range weights {
		if sum += w; w > 0 {
			index = i
		}
	}
	at := r.Float64() * sum
	for i, w := range weights {
		if at -= w; at < 0 {
			return i
		}
	}
	return index
}

// drawMeeting returns the region of each participant of one meeting, in random order. homes holds the regions' weights.
// Guests are drawn by the same weights as hosts, so that every region has its share of the participants.
func (a *Assumptions) drawMeeting(r *rand.Rand, homes []float64) []int {
	weights := make([]float64, len(a.MeetingSizes))
	for i, s := range a.MeetingSizes {
		weights[i] = s.Weight
	}
	size := a.MeetingSizes[draw(r, weights)]
	host, partner := draw(r, homes), draw(r, homes)
	across, everywhere := 100*r.Float64() < a.AcrossRegionsPercent, 100*r.Float64() < a.AllRegionsPercent
	from := make([]int, size.Min+r.IntN(size.Max-size.Min+1))
	for i := range from {
		switch {
		case i == 0 || !across:
			from[i] = host
		case everywhere:
			from[i] = draw(r, homes)
		case i == 1 || r.IntN(2) == 0:
			from[i] = partner
		default:
			from[i] = host
		}
	}
	r.Shuffle(len(from), func(i, j int) { from[i], from[j] = from[j], from[i] })
	return from
}

// peakMeetings returns meetings that have exactly the given number of participants from each region.
func (a *Assumptions) peakMeetings(participants []int) (meetings [][]int) {
	r := rand.New(rand.NewPCG(1, 0))
	remaining := make([]float64, len(participants))
	for i, n := range participants {
		remaining[i] = float64(n)
	}
	for slices.Max(remaining) > 0 {
		var from []int
		for _, region := range a.drawMeeting(r, remaining) {
			if remaining[region] > 0 {
				remaining[region]--
				from = append(from, region)
			}
		}
		meetings = append(meetings, from)
	}
	return meetings
}
