package main

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"maille/bench/load/report"
	"maille/bench/load/result"
)

func benchTableCommand() *cobra.Command {
	var faults bool
	cmd := &cobra.Command{
		Use:     "table RESULT...",
		Short:   "Print a Markdown table of runs, given their --out directories",
		Example: "  maille bench table result other-result",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return nil
			}
			return exactArgs(1, "at least one directory")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			var all []*result.Result
			for _, dir := range args {
				r, err := report.Read(dir)
				if err != nil {
					return err
				}
				all = append(all, r)
			}
			if faults {
				printFaults(cmd.OutOrStdout(), all)
				return nil
			}
			printMarkdown(cmd.OutOrStdout(), all)
			return nil
		},
	}
	cmd.Flags().BoolVar(&faults, "faults", false, "show the impact of faults on each region's participants and on room records")
	return cmd
}

// printMarkdown prints one table row for each run. Durations are given as percentiles.
func printMarkdown(w io.Writer, all []*result.Result) {
	fmt.Fprintln(w, `| scenario | joined | join p50 / p95 | latency p50 / p99 | loss: audio, video | longest gap per participant: p50 / p95 / max | cores: nodes, participants, other | video frozen |
|---|---|---|---|---|---|---|---|`)
	for _, r := range all {
		times, name := r.Times(), r.Name
		if len(r.Tainted) > 0 {
			name += " (tainted)"
		}
		join, delay, gap := times["join"], times["e2e"], times["gap"]
		fmt.Fprintf(w, "| %s | %d of %d | %s / %s | %s / %s | %.2f %%, %.2f %% | %s / %s / %s | %s | %.2f %% |\n", name, r.People.Joined, r.People.Planned,
			rounded(join.At(50)), rounded(join.At(95)), rounded(delay.At(50)), rounded(delay.At(99)), 100*r.Sound.Loss(), 100*r.Video.Loss(),
			rounded(gap.At(50)), rounded(gap.At(95)), rounded(gap.Max()), coresCell(r), 100*r.Events.FrozenShare())
	}
}

// printResult prints the measurements of one run, even if it is tainted.
func printResult(w io.Writer, r *result.Result) error {
	times := r.Times()
	err := table(w, "METRIC P50 P95 P99 MAX", func(row func(...any)) {
		for _, figure := range [][2]string{
			{"join", "join"},
			{"picture", "first frame"},
			{"e2e", "latency"},
			{"added", "added latency"},
			{"turn_latency", "turn latency"},
			{"sync_offset", "lip sync offset"},
			{"chat_latency", "chat latency"},
			{"sound_gap", "longest audio gap"},
			{"picture_gap", "longest video gap"},
			{"recovery", "back to full quality"},
		} {
			if h := times[figure[0]]; h.Count() > 0 {
				row(figure[1], rounded(h.At(50)), rounded(h.At(95)), rounded(h.At(99)), rounded(h.Max()))
			}
		}
	})
	if err == nil && r.Delivery != nil {
		err = printDelivery(w, r.Delivery)
	}
	fmt.Fprintf(w, "\njoined   %d of %d, %d disconnected\n", r.People.Joined, r.People.Planned, r.People.Dropped)
	fmt.Fprintf(w, "lost     audio %s, video %s\n", r.LossText(result.Audio), r.LossText(result.Video))
	fmt.Fprintf(w, "freezes  %d, %s in total (%.2f%% of the viewing time); %d keyframe requests\n",
		r.Events.Freezes, rounded(r.Events.Frozen), 100*r.Events.FrozenShare(), r.Events.PLI)
	fmt.Fprintf(w, "cores    %s\n", coresLine(r))
	return err
}

// rounded formats a duration for display.
func rounded(d time.Duration) string {
	if d < time.Second {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

// coreUsage is the average number of cores in use after the ramp.
type coreUsage struct {
	servers, participants, others float64
	available                     int // on the load generator's machines
}

func coresOf(r *result.Result) (u coreUsage, ok bool) {
	shares := r.Shares()
	if shares == nil {
		return u, false
	}
	var all time.Duration
	for _, m := range r.Machines {
		u.available, all = u.available+m.Cores, all+m.All
	}
	cores := func(cpu time.Duration) float64 { return float64(u.available) * cpu.Seconds() / all.Seconds() }
	for _, s := range r.Servers { // the shares leave out remote ones
		u.servers += cores(s.CPU)
	}
	for _, s := range shares {
		switch s.Who {
		case "participants":
			u.participants = cores(s.Time)
		case "other processes", "servers and other processes":
			u.others = cores(s.Time)
		}
	}
	return u, true
}

// coresCell formats the CPU usage for printMarkdown.
func coresCell(r *result.Result) string {
	u, ok := coresOf(r)
	switch {
	case !ok:
		return "unknown"
	case len(r.Servers) == 0:
		return fmt.Sprintf("-, %.2f, %.2f (including the nodes) of %d", u.participants, u.others, u.available)
	}
	return fmt.Sprintf("%.2f, %.2f, %.2f of %d", u.servers, u.participants, u.others, u.available)
}

// coresLine formats the CPU usage for printResult.
func coresLine(r *result.Result) string {
	u, ok := coresOf(r)
	if !ok {
		return "unknown"
	}
	servers := "unknown without --metrics"
	if len(r.Servers) > 0 {
		servers = fmt.Sprintf("%.2f", u.servers)
	}
	return fmt.Sprintf("servers %s, participants %.2f, other processes %.2f; the load generator has %d",
		servers, u.participants, u.others, u.available)
}
