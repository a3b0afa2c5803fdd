package sizing

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"maille/bench/load/france"
)

// The distributions below are assumptions about meetings in the public sector: most start on the hour in the morning or
// after lunch.
var (
	starts          = []float64{1, 2, 6, 5, 9, 6, 7, 3, 1, .5, 1, 3, 8, 6, 7, 4, 5, 3, 2, 1} // weights per half hour from 8:00 local time
	lengths         = []float64{40, 15, 35, 10}
	minutes         = []time.Duration{30, 45, 60, 90} // meeting duration for each weight in lengths
	meetingsPerUser = 1.5                             // meetings per user per day
	early           = time.Minute                     // the first participants join this long before the start
	joinWindow      = 4 * time.Minute                 // time from the first join to the last
)

// frenchRegions is in name order, as the nodes of a cluster are.
var frenchRegions = slices.SortedFunc(slices.Values(france.Regions), func(a, b france.Region) int { return cmp.Compare(a.Name, b.Name) })

// zones holds the hours by which a region is ahead of Paris in winter.
var zones = map[string]time.Duration{"guadeloupe": -5, "guyane": -4, "la-reunion": 3, "martinique": -5, "mayotte": 2}

// scheduled is a meeting of a day. Times are relative to midnight in Paris.
type scheduled struct {
	end   time.Duration
	from  []int // region of each participant
	joins []time.Duration
}

// workingDay returns the meetings of a working day in France.
func workingDay(seed uint64, users int) (day []scheduled) {
	r, a := rand.New(rand.NewPCG(seed, 0)), Defaults()
	var homes []float64
	for _, region := range frenchRegions {
		homes = append(homes, region.Population)
	}
	for joined := 0; joined < int(meetingsPerUser*float64(users)); {
		from := a.drawMeeting(r, homes)
		start := time.Duration(16+draw(r, starts))*30*time.Minute - zones[frenchRegions[from[0]].Name]*time.Hour
		m := scheduled{from: from, end: start + minutes[draw(r, lengths)]*time.Minute}
		for range from {
			m.joins = append(m.joins, start-early+r.N(joinWindow))
		}
		slices.Sort(m.joins)
		joined += len(from)
		day = append(day, m)
	}
	return day
}

// event is a participant joining a meeting, or the end of a meeting.
type event struct {
	at                   time.Duration
	meeting, participant int // participant is -1 for the end of the meeting
}

// events returns the day's events in chronological order.
func events(day []scheduled) (all []event) {
	for i, m := range day {
		for participant, at := range m.joins {
			all = append(all, event{at, i, participant})
		}
		all = append(all, event{m.end, i, -1})
	}
	slices.SortFunc(all, func(a, b event) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.meeting, b.meeting), cmp.Compare(a.participant, b.participant))
	})
	return all
}
