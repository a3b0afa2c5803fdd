package schedule

import (
	"reflect"
	"slices"
	"testing"
)

func TestPrintedScheduleParsesToTheSameSeed(t *testing.T) {
	for i := range uint64(200) {
		seed := i/2 + i%2*FirstRecordingSeed
		got, err := Parse("# comment\n" + Generate(seed).String())
		if want := Generate(seed); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, %v, want %v", got, err, want)
		}
	}
	if _, err := Parse(Generate(1).String() + "soon kill n1 - 1s"); err == nil {
		t.Error("a step without a time was accepted")
	}
}

func TestShrinkKeepsOnlyTheStepsThatMatter(t *testing.T) {
	s := Generate(1)
	want := []Step{s.Steps[1], s.Steps[7]}
	got := Shrink(s, func(s Schedule) bool { return slices.Contains(s.Steps, want[0]) && slices.Contains(s.Steps, want[1]) })
	if !slices.Equal(got.Steps, want) {
		t.Errorf("got %v, want %v", got.Steps, want)
	}
}
