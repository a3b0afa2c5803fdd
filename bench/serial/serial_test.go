package serial

import (
	"bytes"
	"reflect"
	"regexp"
	"testing"
	"testing/fstest"

	"github.com/google/pprof/profile"
)

const source = `func run() {
	s.mu.Lock()
	if closed {
		s.mu.Unlock()
		return
	}
	shared()
	s.mu.Unlock()
	free()
	locked(&c.own, private)
}`

func TestShares(t *testing.T) {
	run := &profile.Function{ID: 1, Name: "maille/x.run", Filename: "/src/x/x.go", StartLine: 1}
	p := &profile.Profile{SampleType: []*profile.ValueType{{Type: "samples"}}, Function: []*profile.Function{run}}
	add := func(loop string, line, n int64) {
		l := &profile.Location{ID: uint64(len(p.Location) + 1), Line: []profile.Line{{Function: run, Line: line}}}
		s := &profile.Sample{Location: []*profile.Location{l}, Value: []int64{n}}
		if loop != "" {
			s.Label = map[string][]string{"loop": {loop}}
		}
		p.Location, p.Sample = append(p.Location, l), append(p.Sample, s)
	}
	add("", 7, 1000)
	add("a", 7, 10)
	add("b", 7, 20)
	add("a", 9, 45)
	add("a", 10, 15)
	add("b", 10, 10)
	var b bytes.Buffer
	if err := p.Write(&b); err != nil {
		t.Fatal(err)
	}
	got, err := Analyze(&b, Options{Source: fstest.MapFS{"x/x.go": {Data: []byte(source)}}, Private: regexp.MustCompile(`c\.own$`)})
	want := Result{
		Goroutines: []Share{{"a x.run", .7}, {"b x.run", .3}},
		Locks:      []Share{{"maille/x mu", .3}, {"maille/x own on a x.run", .15}, {"maille/x own on b x.run", .1}},
		Samples:    100,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}
