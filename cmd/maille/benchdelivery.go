package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"maille/bench/load/result"
)

// routeRowLimit is the number of routes between four regions. With more, only the worst are printed.
const routeRowLimit = 16

// printDelivery prints what arrived against what should have: in total, and for each pair of regions.
func printDelivery(w io.Writer, d *result.Delivery) error {
	total := d.Total()
	if total == (result.Tally{}) {
		return nil
	}
	fmt.Fprintln(w)
	err := table(w, "EXPECTED RECEIVED SHARE WORST-SUBSCRIBER WORST-PUBLISHER", func(row func(...any)) {
		for _, k := range result.Kinds {
			if a := *total.Of(k); a.Expected > 0 {
				row(k, k.Describe(a), a.Percent(), worst(d.Subscribers, k), worst(d.Publishers, k))
			}
		}
	})
	if err != nil || len(d.Routes) < 2 {
		return err
	}
	routes := slices.Clone(d.Routes)
	if len(routes) > routeRowLimit {
		slices.SortStableFunc(routes, func(a, b result.Route) int {
			return cmp.Compare(lowestShare(a), lowestShare(b))
		})
		routes = routes[:routeRowLimit]
		defer fmt.Fprintf(w, "and %d routes that were no worse\n", len(d.Routes)-routeRowLimit)
	}
	fmt.Fprintln(w)
	return table(w, "FROM TO PARTICIPANTS AUDIO VIDEO RESOLUTION CHAT", func(row func(...any)) {
		for _, r := range routes {
			cells := []any{r.From, r.To}
			for _, k := range result.Kinds {
				cells = append(cells, r.Of(k).Percent())
			}
			row(cells...)
		}
	})
}

func worst(accounts []result.Account, k result.Kind) string {
	all := result.Worst(accounts, k)
	return cmp.Or(all[:min(len(all), 1)].String(), "-")
}

func lowestShare(r result.Route) float64 {
	lowest := 1.0
	for _, k := range result.Kinds {
		if a := r.Of(k); a.Expected > 0 {
			lowest = min(lowest, a.Share())
		}
	}
	return lowest
}
