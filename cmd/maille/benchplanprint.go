package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"

	"maille/bench/load/sizing"
)

// printPlan prints a plan for a terminal.
func printPlan(w io.Writer, p *sizing.Plan) error {
	t := p.Total
	line := func(label, format string, args ...any) {
		fmt.Fprintf(w, "%-11s%s\n", label, fmt.Sprintf(format, args...))
	}
	line("peak", "%s of %s users in %s meetings: %s across regions, %d recorded, %d with subtitles",
		grouped(t.Participants), grouped(t.Users), grouped(p.Meetings), grouped(p.AcrossRegions), t.Recordings, t.Subtitled)
	if t.Nodes == 1 {
		line("server", "%.3g cores (%.1f in use), %d GB of memory, %d GB of disk", p.Machine.Cores, t.CoresInUse, t.MemoryGB, t.DiskGB)
	} else {
		line("nodes", "%d, each with %.3g cores and %s Mbit/s", t.Nodes, p.Machine.Cores, megabits(p.Machine.BandwidthMbit))
	}
	line("CPU", "%s", p.Machine.Basis)
	line("clients", "%s Mbit/s to them, %s Mbit/s from them", megabits(t.ToClientsMbit), megabits(t.FromClientsMbit))
	if len(p.Links) > 0 {
		l := p.Links[0]
		line("links", "%s Mbit/s between regions, at most %s from %s to %s", megabits(t.ToRegionsMbit), megabits(l.Mbit), l.From, l.To)
	}
	if t.RecordingsGB > 0 && t.Nodes == 1 {
		line("recordings", "%s GB more, on its disk or in S3", grouped(t.RecordingsGB))
	} else if t.RecordingsGB > 0 {
		line("recordings", "%s GB in S3, or twice as much on the nodes' disks", grouped(t.RecordingsGB))
	}
	if r := p.Raft; t.Nodes > 1 {
		line("voters", "%s", strings.Join(r.Voters, ", "))
		if !slices.Equal(r.Voters, r.VotersByName) {
			line("", "Start these first, with bootstrap_expect: %d. A commit takes an RTT of %.0f ms, or %.0f ms with the voters by name.",
				len(r.Voters), r.CommitMS, r.CommitByNameMS)
		}
	}
	for _, warning := range p.Warnings {
		line("warning", "%s", warning)
	}
	return cmp.Or(printPlanRegions(w, p), printRegionLosses(w, p), printAssumptions(w, p))
}

func printPlanRegions(w io.Writer, p *sizing.Plan) error {
	if p.Total.Nodes == 1 {
		return nil
	}
	fmt.Fprintln(w, "\nThe busiest node's load is given before and after a node fails. Traffic is in Mbit/s, and memory and disk are per node.")
	return table(w, "REGION USERS NODES LOAD TO-CLIENTS FROM-CLIENTS TO-REGIONS FROM-REGIONS MEMORY DISK", func(row func(...any)) {
		for _, r := range p.Regions {
			row(r.Name, grouped(r.Users), r.Nodes, fmt.Sprintf("%.0f%%, %.0f%%", 100*r.Load, 100*r.LoadAfterFailure),
				megabits(r.ToClientsMbit), megabits(r.FromClientsMbit), megabits(r.ToRegionsMbit), megabits(r.FromRegionsMbit),
				fmt.Sprint(r.MemoryGB, " GB"), fmt.Sprint(r.DiskGB, " GB"))
		}
	})
}

func printRegionLosses(w io.Writer, p *sizing.Plan) error {
	if p.Total.Nodes == 1 {
		return nil
	}
	fmt.Fprintln(w)
	if len(p.Regions) == 1 {
		_, err := fmt.Fprintln(w, "If the only region is lost, all meetings stop.")
		return err
	}
	return table(w, "IF-LOST HIGHEST-LOAD QUORUM PARTICIPANTS-MOVE-TO", func(row func(...any)) {
		for _, r := range p.Regions {
			load, quorum, to := fmt.Sprintf("%.0f%%", 100*r.IfLost.Load), "kept", "-"
			if r.IfLost.Overloaded {
				load += ", OVERLOADED"
			}
			if !r.IfLost.Quorum {
				quorum = "LOST"
			}
			if moves := r.IfLost.MovedTo; len(moves) == 1 {
				to = moves[0].Region
			} else if len(moves) > 1 {
				to = fmt.Sprintf("%s and %d more", moves[0].Region, len(moves)-1)
			}
			row(r.Name, load, quorum, to)
		}
	})
}

func printAssumptions(w io.Writer, p *sizing.Plan) error {
	fmt.Fprintln(w, "\nAssumptions:")
	var err error
	assumptionFlags(&p.Assumptions).VisitAll(func(f *pflag.Flag) {
		const width = 30
		flag := "--" + f.Name + "=" + f.Value.String()
		if len(flag) > width {
			fmt.Fprintf(w, "  %s\n", flag)
			flag = ""
		}
		_, err = fmt.Fprintf(w, "  %-*s  %s\n", width, flag, f.Usage)
	})
	return err
}

func grouped(n int) string { return humanize.Comma(int64(n)) }

// megabits formats a bandwidth, with a decimal only if it is small.
func megabits(mbit float64) string {
	if mbit < 10 {
		return fmt.Sprintf("%.1f", mbit)
	}
	return grouped(int(mbit + 0.5))
}
