// Package scenarios contains the built-in load test scenarios, one per YAML file.
package scenarios

import (
	"embed"
	"io/fs"
	"strings"
)

//go:embed *.yaml
var files embed.FS

// sample is the name of the scenario file that documents every field.
const sample = "sample"

// Names lists the scenarios.
func Names() (out []string) {
	all, _ := fs.Glob(files, "*.yaml") // the pattern is valid
	for _, file := range all {
		if name := strings.TrimSuffix(file, ".yaml"); name != sample {
			out = append(out, name)
		}
	}
	return out
}

// Read returns the YAML of the named scenario, or false if there is no such scenario.
func Read(name string) ([]byte, bool) {
	b, err := files.ReadFile(name + ".yaml")
	return b, err == nil && name != sample
}

// Sample returns a scenario that documents every field.
func Sample() []byte {
	b, _ := files.ReadFile(sample + ".yaml") // embedded, so it cannot fail
	return b
}
