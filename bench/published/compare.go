package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The columns of the published table.
const (
	joinColumn    = "Join p95 (ms)"
	medianColumn  = "Median latency (ms)"
	latencyColumn = "Latency p99 (ms)"
	gapColumn     = "Gap p95 (ms)"
	frozenColumn  = "Video frozen"
	coresColumn   = "Nodes' cores"
)

const (
	// tolerance is the ratio by which a figure may exceed the published one. Hosts of the same size differ that much.
	tolerance = 2
	// frozenFloor is the percentage of frozen video that always passes, because most scenarios publish 0.
	frozenFloor = 0.5
)

// figures holds the numbers of one run, by column. Lower is better.
type figures map[string]float64

// compare returns an error for each figure that is much worse than the scenario's row on the page, or is missing from it.
func compare(page, scenario string, measured figures) error {
	header, row := cells(page, "Scenario"), cells(page, scenario)
	var failures []error
	for _, column := range slices.Sorted(maps.Keys(measured)) {
		at := slices.Index(header, column)
		if at < 0 || at >= len(row) {
			return fmt.Errorf("%s: no figure is published for %q", scenario, column)
		}
		published, err := strconv.ParseFloat(strings.NewReplacer(",", "", "%", "").Replace(row[at]), 64)
		switch got := measured[column]; {
		case err != nil:
			return fmt.Errorf("%s: cannot read %q under %q", scenario, row[at], column)
		case got > tolerance*published && (column != frozenColumn || got > frozenFloor):
			failures = append(failures, fmt.Errorf("%s: %s: measured %.2f, published %v", scenario, column, got, published))
		}
	}
	return errors.Join(failures...)
}

// cells returns the other cells of the first table row that starts with a label.
func cells(page, label string) []string {
	for line := range strings.Lines(page) {
		if rest, ok := strings.CutPrefix(line, "| "+label+" | "); ok {
			return strings.Split(strings.TrimRight(rest, " |\r\n"), " | ")
		}
	}
	return nil
}
