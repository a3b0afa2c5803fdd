package metrics

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "regenerate testdata/metrics.txt")

// Users' dashboards and alerts depend on these names, types and labels, so they must not change.
func TestGoldenNames(t *testing.T) {
	m := start(everyLabelValue(t))
	m.Join(Joined, time.Second)
	families, err := m.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, f := range families {
		labels := make(map[string]bool)
		for _, metric := range f.Metric {
			for _, l := range metric.Label {
				labels[l.GetName()] = true
			}
		}
		line := fmt.Sprintf("%s %s", f.GetName(), strings.ToLower(f.GetType().String()))
		if len(labels) > 0 {
			line += " " + strings.Join(slices.Sorted(maps.Keys(labels)), ",")
		}
		lines = append(lines, line)
	}
	const file = "testdata/metrics.txt"
	if *update {
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	golden, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(golden)), "\n")
	if runtime.GOOS != "linux" { // the set of process_ metrics depends on the OS
		isProcessMetric := func(line string) bool { return strings.HasPrefix(line, "process_") }
		want, lines = slices.DeleteFunc(want, isProcessMetric), slices.DeleteFunc(lines, isProcessMetric)
	}
	if diff := cmp.Diff(want, lines); diff != "" {
		t.Error(diff)
	}
}
