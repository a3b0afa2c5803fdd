package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"maille/bench/load/report"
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
			return cmp.Compare(a.Lowest(), b.Lowest())
		})
		routes = routes[:routeRowLimit]
		defer fmt.Fprintf(w, "and %d routes that were no worse\n", len(d.Routes)-routeRowLimit)
	}
	fmt.Fprintln(w)
	return table(w, "FROM TO PARTICIPANTS AUDIO VIDEO RESOLUTION CHAT FRAME-RATE", func(row func(...any)) {
		for _, r := range routes {
			row(r.From, r.To, r.Participants.Percent(), r.Audio.Percent(), r.Video.Percent(), r.Resolution.Percent(),
				r.Chat.Percent(), r.FrameRate.Percent())
		}
	})
}

func worst(accounts []result.Account, k result.Kind) string {
	all := result.Worst(accounts, k)
	return cmp.Or(all[:min(len(all), 1)].String(), "-")
}

// printClients prints what the participants on each line have seen, and each probe.
func printClients(w io.Writer, r *result.Result) error {
	if len(r.Lines) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	header := "LINE PARTICIPANTS AUDIO VIDEO FORMAT JOIN-P95 AUDIO-LATENCY-P95 VIDEO-LATENCY-P95"
	err := table(w, header, func(row func(...any)) {
		for _, l := range report.SummarizeLines(r.Lines) {
			row(l.Name, l.People, l.Audio.Percent(), l.Video.Percent(), r.Lines[l.Name].Format(), l.JoinMS.Tail(),
				l.AudioLatencyMS.Tail(), l.VideoLatencyMS.Tail())
		}
	})
	if err != nil || len(r.Probes) == 0 {
		return err
	}
	fmt.Fprintln(w)
	return table(w, "PROBE LINE FORMAT FIRST-FRAME FREEZES FROZEN CONCEALED", func(row func(...any)) {
		for _, p := range r.Probes {
			first, frozen, concealed := "-", "-", "-"
			if p.Frames > 0 {
				first, frozen = fmt.Sprintf("%.0f ms", p.FirstFrameMS), fmt.Sprintf("%.2f%%", 100*p.Frozen())
			}
			if p.SpeechSamples > 0 {
				concealed = fmt.Sprintf("%.2f%%", 100*p.Concealed())
			}
			row(p.Name, p.Line, p.Format(), first, p.Freezes, frozen, concealed)
		}
	})
}
