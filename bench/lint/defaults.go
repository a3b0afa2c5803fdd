package lint

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// builtInDefault captures the key of a row in the configuration reference, and the numbers that stand in for its 0.
var builtInDefault = regexp.MustCompile("(?m)^\\| `([^`]+)` \\|.* 0 means ([^.|]*\\d[^.|]*)\\.")

// Defaults reports the settings whose description says "0 means N" although the node uses another value. Package config
// cannot import the packages that define these values. sources maps each key to them, in the notation of Limits.
func Defaults(page Source, sources map[string]string, files []Source) (out []string) {
	c := &constants{files: files, packages: make(map[string]*declarations)}
	stated := make(map[string]string)
	for key := range sources {
		stated[key] = ""
	}
	for _, row := range builtInDefault.FindAllStringSubmatch(page.Text, -1) {
		stated[row[1]] = row[2]
	}
	for _, key := range slices.Sorted(maps.Keys(stated)) {
		if sources[key] == "" {
			out = append(out, fmt.Sprintf("%s: %s: add the constant that 0 stands for to defaultSources", page.Path, key))
			continue
		}
		for _, problem := range c.checkRow(stated[key], sources[key], page.Text) {
			out = append(out, fmt.Sprintf("%s: %s: %s", page.Path, key, problem))
		}
	}
	return out
}
