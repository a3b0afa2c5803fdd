package loadtest

import (
	"slices"
	"strings"
	"testing"

	"maille/bench/load"
)

// Every scenario is valid and has goals and a one-line description.
func TestBuiltInScenarios(t *testing.T) {
	if len(load.ScenarioNames()) == 0 {
		t.Error("no scenarios found")
	}
	for _, name := range load.ScenarioNames() {
		b, ok := load.ReadScenario(name)
		s, err := Parse(name+".yaml", b)
		if !ok || err != nil {
			t.Error(err)
			continue
		}
		if s.About == "" || len(s.About) > 80 || len(s.Goals) == 0 {
			t.Errorf("%s: want goals and an about line of at most 80 characters", name)
		}
		video := slices.ContainsFunc(s.Regions, func(r Region) bool { return r.Cameras+r.Screens > 0 })
		if video && !slices.ContainsFunc(s.Goals, func(goal string) bool { return strings.HasPrefix(goal, "frozen<") }) {
			t.Errorf("%s: want a goal that limits frozen video", name)
		}
		audio := slices.ContainsFunc(s.Regions, func(r Region) bool { return r.Microphones > 0 })
		if audio && !strings.Contains(strings.Join(s.Goals, ","), "sound_gap.") {
			t.Errorf("%s: want a goal that limits audio gaps", name)
		}
	}
	if _, err := Parse("sample.yaml", load.SampleScenario()); err != nil {
		t.Error(err)
	}
}
