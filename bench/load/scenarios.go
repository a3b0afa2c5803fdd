package load

import (
	"embed"
	"io/fs"
	"path"
	"strings"
)

// The directory scenarios contains the built-in load test scenarios, one per YAML file.

//go:embed scenarios/*.yaml
var scenarioFiles embed.FS

// sampleName is the name of the scenario file that documents every field.
const sampleName = "sample"

// ScenarioNames lists the scenarios.
func ScenarioNames() (out []string) {
	all, _ := fs.Glob(scenarioFiles, "scenarios/*.yaml") // the pattern is valid
	for _, file := range all {
		if name := strings.TrimSuffix(path.Base(file), ".yaml"); name != sampleName {
			out = append(out, name)
		}
	}
	return out
}

// ReadScenario returns the YAML of the named scenario, or false if there is no such scenario.
func ReadScenario(name string) ([]byte, bool) {
	b, err := scenarioFiles.ReadFile("scenarios/" + name + ".yaml")
	return b, err == nil && name != sampleName
}

// SampleScenario returns a scenario that documents every field.
func SampleScenario() []byte {
	b, _ := scenarioFiles.ReadFile("scenarios/" + sampleName + ".yaml") // embedded, so it cannot fail
	return b
}
