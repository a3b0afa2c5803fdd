package report

import (
	"encoding/xml"
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
)

func oneSilentRoom() *result.Result {
	heard := func(received, expected int64) result.Tally {
		return result.Tally{Audio: result.Amount{Expected: expected, Received: received}}
	}
	return &result.Result{
		Sound: result.Count{Received: 100}, Machines: []result.Machine{{All: time.Second}},
		Delivery: &result.Delivery{
			Routes: []result.Route{{Tally: heard(2000, 4000)}},
			Rooms: []result.Account{
				{Identity: "a", Tally: heard(2000, 2000)}, {Identity: "<b>", Tally: heard(0, 2000)},
			},
		},
	}
}

func TestThePageNamesTheBrokenRoomFirst(t *testing.T) {
	r := oneSilentRoom()
	var b strings.Builder
	if err := page(&b, r, Summarize(r, nil)); err != nil {
		t.Fatal(err)
	}
	rest, found := b.String(), false
	for _, want := range []string{
		"Failed", "Speech was not heard in 1 of 2 rooms, worst in &lt;b&gt;.", "<td>&lt;b&gt;", "<td>a<",
		"50.00% missing",
	} {
		_, rest, found = strings.Cut(rest, want)
		if !found {
			t.Fatalf("%q is missing, or out of order", want)
		}
	}
	if strings.Contains(rest, "servers 0.00%") {
		t.Error("servers that were not measured have a figure")
	}
}

func TestJUnitFailsOnGoalsAndOnTaintsThatAreNotAccepted(t *testing.T) {
	for accepted, want := range map[string]int{"late-sends": 3, "busy-machine": 2} {
		r := oneSilentRoom()
		r.Tainted = []string{"the machine was overloaded (1% idle)"}
		r.Accept([]string{accepted})
		var b strings.Builder
		if err := junit(&b, Summarize(r, nil)); err != nil {
			t.Fatal(err)
		}
		var suite junitSuite
		err := xml.Unmarshal([]byte(b.String()), &suite)
		if err != nil || suite.Tests != 3 || suite.Failures != want || !strings.Contains(b.String(), "overloaded") {
			t.Errorf("%v: want %d failures in %s", err, want, &b)
		}
	}
}
