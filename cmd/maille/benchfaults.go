package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"maille/bench/load/result"
)

// printFaults prints one row for each fault-injection run: the longest media gap per participant in each region, the
// number of dropped connections, and whether the nodes preserved the rooms.
func printFaults(w io.Writer, all []*result.Result) {
	fmt.Fprintln(w, `| scenario | longest gap per participant, by region: p50 / p95 | disconnections | rooms lost | incorrect room records | new rooms refused | video frozen |
|---|---|---|---|---|---|---|`)
	for _, r := range all {
		var gaps []string
		for _, region := range slices.Sorted(maps.Keys(r.RegionGaps)) {
			g := r.RegionGaps[region]
			gaps = append(gaps, fmt.Sprintf("%s %s / %s", region, rounded(g.At(50)), rounded(g.At(95))))
		}
		lost, wrong, refused := "unknown", "unknown", "unknown"
		if r.Rooms != nil {
			lost, wrong, refused = fmt.Sprint(r.Rooms.Lost), fmt.Sprint(r.Rooms.Wrong), fmt.Sprint(r.Rooms.Refused)
		}
		name := r.Name
		if len(r.Tainted) > 0 {
			name += " (tainted)"
		}
		fmt.Fprintf(w, "| %s | %s | %d | %s | %s | %s | %.2f %% |\n",
			name, strings.Join(gaps, ", "), r.People.Dropped, lost, wrong, refused, 100*r.Events.FrozenShare())
	}
}
