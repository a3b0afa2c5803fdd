// Command published keeps the figures of bench/RESULTS.md and the README true. Run it from the repository root.
//
// Given the --out directories of load tests, it compares them with the table of meeting scenarios, and fails if they
// are much worse. With -headlines DIRECTORY, it compares the results of bench/headlines.sh with the README. Without
// arguments, it draws the page's bar charts from its tables.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"

	"maille/bench/load/report"
	"maille/bench/load/result"
)

func main() {
	headlines := flag.String("headlines", "", "the directory that bench/headlines.sh has written")
	flag.Parse()
	if err := run(*headlines, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(headlines string, dirs []string) error {
	if headlines != "" {
		readme, readmeErr := os.ReadFile("README.md")
		measured, err := readHeadlines(headlines)
		if err := errors.Join(readmeErr, err); err != nil {
			return err
		}
		return compareHeadlines(os.Stdout, string(readme), measured)
	}
	if len(dirs) == 0 {
		return writePlots()
	}
	page, err := os.ReadFile("bench/RESULTS.md")
	if err != nil {
		return err
	}
	var failures []error
	for _, dir := range dirs {
		r, err := report.Read(dir)
		if err == nil {
			err = compare(string(page), r.Name, figuresOf(r))
		}
		if err == nil {
			fmt.Println(r.Name, "agrees with the published figures")
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

func figuresOf(r *result.Result) figures {
	times := r.Times()
	ms := func(name string, percentile float64) float64 {
		h := times[name]
		return 1000 * h.At(percentile).Seconds()
	}
	var cores float64
	for _, s := range r.Shares() {
		for _, m := range r.Machines {
			if s.Who == "servers" {
				cores += s.Part * float64(m.Cores)
			}
		}
	}
	return figures{
		joinColumn: ms("join", 95), medianColumn: ms("e2e", 50), latencyColumn: ms("e2e", 99), gapColumn: ms("gap", 95),
		frozenColumn: 100 * r.Events.FrozenShare(), coresColumn: cores,
	}
}
