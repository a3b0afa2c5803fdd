package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// plotted maps each image to the table columns that it shows. A table's first column labels the groups of bars.
// To add a chart, put an image such as ![Title](plots/name.svg) directly above a table, and list it here.
var plotted = map[string][]string{
	"plots/capacity.svg": {"maille", "Other server"},
	"plots/failover.svg": {"Median", "95th percentile"},
	"plots/weak.svg":     {"maille", "LiveKit"},
}

func writePlots() error {
	images, err := drawAll("bench")
	if err != nil {
		return err
	}
	for path, svg := range images {
		if err := os.WriteFile(path, []byte(svg), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// drawAll returns the images of the RESULTS.md in dir, by path.
func drawAll(dir string) (map[string]string, error) {
	page, err := os.ReadFile(filepath.Join(dir, "RESULTS.md"))
	if err != nil {
		return nil, err
	}
	images := make(map[string]string)
	for image, columns := range plotted {
		c, err := readChart(string(page), image, columns)
		if err != nil {
			return nil, fmt.Errorf("RESULTS.md: %s: %w", image, err)
		}
		images[filepath.Join(dir, image)] = c.svg()
	}
	return images, nil
}
