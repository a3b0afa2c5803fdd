package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"maille/bench/load/capacity"
	"maille/bench/load/report"
)

// stallFloor is the frozen video that always passes, in seconds. Single runs have differed by 0.9 s.
const stallFloor = 1

// headlineRow captures the figure and the name of a README row that bench/headlines.sh measures.
var headlineRow = regexp.MustCompile(`\| [^|\d]*([\d.]+)[^|]*<!-- checked by bench-headlines: ([a-z-]+) --> \|`)

// compareHeadlines prints each of the README's figures beside the measured one. It returns an error for each that flatters
// maille by more than tolerance, and for each that was not measured, unless it is LiveKit's.
func compareHeadlines(w io.Writer, readme string, measured map[string]float64) error {
	var failures []error
	unpublished := maps.Clone(measured)
	for _, row := range headlineRow.FindAllStringSubmatch(readme, -1) {
		name := row[2]
		delete(unpublished, name)
		published, err := strconv.ParseFloat(row[1], 64)
		got, ok := measured[name]
		livekit := strings.HasPrefix(name, "livekit-")
		switch {
		case err != nil:
			return fmt.Errorf("%s: cannot read %q", name, row[1])
		case !ok && livekit:
			continue
		case !ok:
			return fmt.Errorf("%s: not measured", name)
		}
		fmt.Fprintf(w, "%s: measured %.3g, published %v\n", name, got, published)
		// A higher figure favours maille if it is maille's capacity or LiveKit's cost.
		flatters := got > tolerance*published && (name != "stall" || got > stallFloor)
		if strings.HasSuffix(name, "capacity") != livekit {
			flatters = got < published/tolerance
		}
		if flatters {
			failures = append(failures, fmt.Errorf("%s: the README's %v no longer holds", name, published))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unpublished)) {
		failures = append(failures, fmt.Errorf("%s: the README has no such figure", name))
	}
	return errors.Join(failures...)
}

// readHeadlines reads what bench/headlines.sh has written to dir.
func readHeadlines(dir string) (map[string]float64, error) {
	measured := make(map[string]float64)
	for _, name := range []string{"three-nodes", "one-node"} {
		r, err := report.Read(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		if measured[name] = figuresOf(r)[coresColumn]; measured[name] == 0 {
			return nil, fmt.Errorf("%s: the run has not measured the servers' CPU time", name)
		}
	}
	for _, server := range []string{"", "livekit-"} {
		search, err := os.ReadFile(filepath.Join(dir, server+"capacity", "capacity.json"))
		if errors.Is(err, fs.ErrNotExist) && server != "" {
			continue
		}
		table, tableErr := os.ReadFile(filepath.Join(dir, server+"loss.md"))
		var r capacity.Report
		if err := errors.Join(err, tableErr, json.Unmarshal(search, &r), addLoss(measured, server, string(table))); err != nil {
			return nil, err
		}
		measured[server+"capacity"] = float64(r.Participants)
	}
	return measured, nil
}

// addLoss adds the figures in the table of make bench-weak.
func addLoss(measured map[string]float64, server, table string) error {
	columns := map[string]string{"stall": "stalls"}
	if server == "" {
		columns["latency"], columns["overhead"] = "added latency: video / audio", "overhead"
	}
	header, row := cells(table, "client"), cells(table, "sdk, vp8")
	for name, column := range columns {
		at := slices.Index(header, column)
		if at < 0 || at >= len(row) {
			return fmt.Errorf("%sloss.md has no figure for %q", server, column)
		}
		var value float64
		if _, err := fmt.Sscanf(row[at], "%f", &value); err != nil {
			return fmt.Errorf("%sloss.md: cannot read %q under %q", server, row[at], column)
		}
		measured[server+name] = value
	}
	return nil
}
