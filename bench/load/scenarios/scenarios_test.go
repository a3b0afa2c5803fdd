package scenarios

import (
	"testing"

	"maille/bench/load/plan"
)

// Every scenario is valid and has goals and a one-line description.
func TestScenarios(t *testing.T) {
	if len(Names()) == 0 {
		t.Error("no scenarios found")
	}
	for _, name := range Names() {
		b, ok := Read(name)
		s, err := plan.Parse(name+".yaml", b)
		if !ok || err != nil {
			t.Error(err)
			continue
		}
		if s.About == "" || len(s.About) > 80 || len(s.Goals) == 0 {
			t.Errorf("%s: want goals and an about line of at most 80 characters", name)
		}
	}
	if _, err := plan.Parse("sample.yaml", Sample()); err != nil {
		t.Error(err)
	}
}
