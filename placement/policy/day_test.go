package policy_test

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// regions lists the 18 regions of France in name order. Each has a data centre in its capital.
var regions = []struct {
	name       string
	population float64 // in millions, rounded
	lat, lon   float64 // location of the capital, in degrees
	zone       int     // hours ahead of Paris in winter; if non-zero, traffic is routed via Paris
}{
	{"auvergne-rhone-alpes", 8.2, 45.8, 4.8, 0},
	{"bourgogne-franche-comte", 2.8, 47.3, 5.0, 0},
	{"bretagne", 3.4, 48.1, -1.7, 0},
	{"centre-val-de-loire", 2.6, 47.9, 1.9, 0},
	{"corse", 0.4, 41.9, 8.7, 0},
	{"grand-est", 5.6, 48.6, 7.8, 0},
	{"guadeloupe", 0.4, 16.0, -61.7, -5},
	{"guyane", 0.3, 4.9, -52.3, -4},
	{"hauts-de-france", 6.0, 50.6, 3.1, 0},
	{"ile-de-france", 12.4, 48.9, 2.4, 0},
	{"la-reunion", 0.9, -20.9, 55.5, 3},
	{"martinique", 0.4, 14.6, -61.1, -5},
	{"mayotte", 0.3, -12.8, 45.2, 2},
	{"normandie", 3.3, 49.4, 1.1, 0},
	{"nouvelle-aquitaine", 6.1, 44.8, -0.6, 0},
	{"occitanie", 6.1, 43.6, 1.4, 0},
	{"pays-de-la-loire", 3.9, 47.2, -1.6, 0},
	{"provence-alpes-cote-d-azur", 5.2, 43.3, 5.4, 0},
}

const (
	lyon, paris, marseille = 0, 9, 17

	perKilometre = 5 * time.Microsecond   // one-way propagation delay in fibre
	detour       = 1.5                    // ratio of cable length to great-circle distance
	equipment    = 500 * time.Microsecond // router delay at both ends; also applies within a region
)

// oneWay is the one-way latency between the data centres of two regions.
var oneWay = func() (d [18][18]time.Duration) {
	const radius, degree = 6371, math.Pi / 180 // in km
	sin := func(x float64) float64 { return math.Pow(math.Sin(x*degree/2), 2) }
	for i, a := range regions {
		for j, b := range regions {
			h := sin(a.lat-b.lat) + math.Cos(a.lat*degree)*math.Cos(b.lat*degree)*sin(a.lon-b.lon)
			d[i][j] = equipment + time.Duration(detour*2*radius*math.Asin(math.Sqrt(h))*float64(perKilometre))
		}
	}
	for i, a := range regions {
		for j, b := range regions {
			if i != j && i != paris && j != paris && (a.zone != 0 || b.zone != 0) {
				d[i][j] = d[i][paris] + d[paris][j]
			}
		}
	}
	return d
}()

// draw returns a random index, with probability proportional to its weight.
func draw(r *rand.Rand, weights []float64) int {
	sum := 0.0
	for _, w := range weights {
		sum += w
	}
	at := r.Float64() * sum
	for i, w := range weights {
		if at -= w; at < 0 {
			return i
		}
	}
	return len(weights) - 1
}

// The distributions below are assumptions about meetings in the public sector: most are small, involve a single team,
// and start on the hour in the morning or after lunch.
var (
	starts          = []float64{1, 2, 6, 5, 9, 6, 7, 3, 1, .5, 1, 3, 8, 6, 7, 4, 5, 3, 2, 1} // weights per half hour from 8:00 local time
	lengths         = []float64{40, 15, 35, 10}
	minutes         = []time.Duration{30, 45, 60, 90} // meeting duration for each weight in lengths
	sizes           = []float64{30, 35, 22, 10, 2.7, .3}
	smallest        = []int{2, 3, 6, 11, 26, 81, 301} // lower size bound for each weight in sizes
	reaches         = []float64{60, 25, 15}           // weights for participants from one, two or all regions
	meetingsPerUser = 1.5                             // meetings per user per day
	early           = time.Minute                     // the first participants join this long before the start
	joinWindow      = 4 * time.Minute                 // time from the first join to the last
)

// meeting is a simulated meeting. Times are relative to midnight in Paris.
type meeting struct {
	end   time.Duration
	from  []int // region of each participant
	joins []time.Duration
}

// workingDay returns the meetings of a working day.
func workingDay(seed uint64, users int) (day []meeting) {
	r := rand.New(rand.NewPCG(seed, 0))
	var homes []float64
	for _, region := range regions {
		homes = append(homes, region.population)
	}
	for joined := 0; joined < int(meetingsPerUser*float64(users)); {
		host := draw(r, homes)
		start := time.Duration(16+draw(r, starts))*30*time.Minute - time.Duration(regions[host].zone)*time.Hour
		m := meeting{end: start + minutes[draw(r, lengths)]*time.Minute}
		size, reach, other := draw(r, sizes), draw(r, reaches), draw(r, homes)
		for range smallest[size] + r.IntN(smallest[size+1]-smallest[size]) {
			from := host
			switch {
			case len(m.from) == 0 || reach == 0: // the first participant is the host
			case reach == 2:
				from = draw(r, homes)
			case r.IntN(2) == 0:
				from = other
			}
			m.from = append(m.from, from)
			m.joins = append(m.joins, start-early+time.Duration(r.Int64N(int64(joinWindow))))
		}
		r.Shuffle(len(m.from), func(i, j int) { m.from[i], m.from[j] = m.from[j], m.from[i] })
		slices.Sort(m.joins)
		joined += len(m.from)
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
func events(day []meeting) (all []event) {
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
