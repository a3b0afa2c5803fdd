package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestCompare(t *testing.T) {
	const page = "| Scenario | Join p95 (ms) | Gap p95 (ms) | Video frozen |\n|---|---|---|---|\n| crowd | 1,600 | 3,000 | 0.00% |\n"
	for _, tt := range []struct {
		scenario string
		measured figures
		want     string
	}{
		{"crowd", figures{joinColumn: 3200, gapColumn: 5000, frozenColumn: 0.4}, "<nil>"},
		{"crowd", figures{joinColumn: 3300}, "measured 3300.00, published 1600"},
		{"crowd", figures{frozenColumn: 0.6}, "Video frozen: measured 0.60"},
		{"crowd", figures{coresColumn: 0}, "no figure is published"},
		{"other", figures{frozenColumn: 0}, "no figure is published"},
	} {
		if err := compare(page, tt.scenario, tt.measured); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s %v: %v, want %s", tt.scenario, tt.measured, err, tt.want)
		}
	}
}

func TestPublishedTableIsReadable(t *testing.T) {
	page, err := os.ReadFile("../RESULTS.md")
	if err == nil {
		err = compare(string(page), "visio-150", figures{joinColumn: 0, medianColumn: 0, latencyColumn: 0, gapColumn: 0, frozenColumn: 0, coresColumn: 0})
	}
	if err != nil {
		t.Error(err)
	}
}
