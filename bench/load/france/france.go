// Package france describes the 13 metropolitan and 5 overseas regions of France, for simulations of a national
// deployment with a data centre in each regional capital.
//
// The latencies are estimated from distance, not measured. Submarine cables take longer routes than the estimate.
package france

import (
	"math"
	"slices"
	"time"
)

// Region is an administrative region.
type Region struct {
	// Name is in lower-case ASCII letters, with hyphens.
	Name string
	// Capital is the city's name in lower-case ASCII letters.
	Capital    string
	Population float64 // in millions, rounded
	Overseas   bool
	lat, lon   float64 // of the capital, in degrees
}

// Regions starts with Paris, and ends with the overseas regions.
var Regions = []Region{
	{"ile-de-france", "paris", 12.4, false, 48.9, 2.4},
	{"auvergne-rhone-alpes", "lyon", 8.2, false, 45.8, 4.8},
	{"provence-alpes-cote-d-azur", "marseille", 5.2, false, 43.3, 5.4},
	{"nouvelle-aquitaine", "bordeaux", 6.1, false, 44.8, -0.6},
	{"occitanie", "toulouse", 6.1, false, 43.6, 1.4},
	{"hauts-de-france", "lille", 6.0, false, 50.6, 3.1},
	{"grand-est", "strasbourg", 5.6, false, 48.6, 7.8},
	{"pays-de-la-loire", "nantes", 3.9, false, 47.2, -1.6},
	{"bretagne", "rennes", 3.4, false, 48.1, -1.7},
	{"normandie", "rouen", 3.3, false, 49.4, 1.1},
	{"bourgogne-franche-comte", "dijon", 2.8, false, 47.3, 5.0},
	{"centre-val-de-loire", "orleans", 2.6, false, 47.9, 1.9},
	{"corse", "ajaccio", 0.4, false, 41.9, 8.7},
	{"guadeloupe", "basseterre", 0.4, true, 16.0, -61.7},
	{"martinique", "fortdefrance", 0.4, true, 14.6, -61.1},
	{"guyane", "cayenne", 0.3, true, 4.9, -52.3},
	{"la-reunion", "saintdenis", 0.9, true, -20.9, 55.5},
	{"mayotte", "mamoudzou", 0.3, true, -12.8, 45.2},
}

const (
	perKilometre = 5 * time.Microsecond   // propagation delay in fibre
	detour       = 1.5                    // ratio of cable length to great-circle distance
	equipment    = 500 * time.Microsecond // router delay at both ends; also applies within a region
	earthRadius  = 6371                   // in km
)

// Find returns the region with the given name or capital.
func Find(name string) (Region, bool) {
	i := slices.IndexFunc(Regions, func(r Region) bool { return r.Name == name || r.Capital == name })
	if i < 0 {
		return Region{}, false
	}
	return Regions[i], true
}

// Delay returns the one-way latency between the data centres of two regions. Overseas traffic passes through Paris.
func Delay(a, b Region) time.Duration {
	if paris := Regions[0]; a != b && a != paris && b != paris && (a.Overseas || b.Overseas) {
		return Delay(a, paris) + Delay(paris, b)
	}
	const degree = math.Pi / 180
	haversine := func(x float64) float64 { return math.Pow(math.Sin(x*degree/2), 2) }
	h := haversine(a.lat-b.lat) + math.Cos(a.lat*degree)*math.Cos(b.lat*degree)*haversine(a.lon-b.lon)
	return equipment + time.Duration(detour*2*earthRadius*math.Asin(math.Sqrt(h))*float64(perKilometre))
}
