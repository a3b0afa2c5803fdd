package lint

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// coreSources are the fields of metrics.Sources that package node sets. None holds the values of a feature.
var coreSources = []string{"APIFields", "ClientFallbacks", "ClientUnsent", "Features", "Guards", "RoomState", "Sessions", "Store", "Traces"}

var (
	sourceField  = regexp.MustCompile(`\bsources\.(\w+)`)
	registration = regexp.MustCompile(`\.(Metrics|MustRegister|Features\.Register)\([^)]`)
)

// FeatureMetrics reports code in package node that exports metrics on behalf of a feature.
func FeatureMetrics(files []Source) (out []string) {
	const advice = "a feature registers its own metrics, by calling feature.Deps.Metrics in its New"
	for _, f := range files {
		if path.Dir(f.Path) != "node" || strings.HasSuffix(f.Path, "_test.go") {
			continue
		}
		for _, m := range sourceField.FindAllStringSubmatch(f.Text, -1) {
			if !slices.Contains(coreSources, m[1]) {
				out = append(out, fmt.Sprintf("%s: %s is not one of coreSources: %s", f.Path, m[1], advice))
			}
		}
		if registration.MatchString(f.Text) {
			out = append(out, fmt.Sprintf("%s: registers a collector: %s", f.Path, advice))
		}
	}
	return out
}
