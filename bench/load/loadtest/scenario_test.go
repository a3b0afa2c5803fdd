package loadtest

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const valid = `
regions:
  - {name: paris, people: 5, cameras: 1}
  - {name: lyon, people: 4}
faults:
  - {at: 20s, do: cut paris-lyon}
  - {at: 10s, do: kill node}
`

func TestParseAppliesDefaults(t *testing.T) {
	s, err := Parse("a.yaml", []byte(valid))
	if err != nil {
		t.Fatal(err)
	}
	if s.People() != 9 || s.WAN != "france" || s.Regions[1].NodeCount() != 1 || s.Duration != 30*time.Second {
		t.Errorf("%+v", s)
	}
	if s.Faults[0].Action.Verb != KillNode || s.Faults[1].Action.Verb != Cut {
		t.Errorf("the faults are not sorted by time: %+v", s.Faults)
	}
}

// Each error is a single line that names the file and says what is valid.
func TestInvalidScenarios(t *testing.T) {
	for text, want := range map[string]string{
		"":                       "1 to 18",
		"regions: [":             "a.yaml",
		"# a\r\npepole: 5\r\n":   "a.yaml:2:",
		"pepole: 5":              `a.yaml:1: unknown field "pepole"; maille bench sample`,
		"duration: soon" + valid: `invalid duration "soon"; use a value such as 30s`,
		"duration: -5s" + valid:  "use a value such as 60s",
		"wan: mars" + valid:      "lan, france, europe",
		"layout: 9x9" + valid:    "speaker, 3x3, 4x4, 5x5",
		"codec: mpeg" + valid:    "vp8, vp9, h264",
		"duration: 15s" + valid:  `"cut paris-lyon" at 20s is not within`,
		"page: -1s" + valid:      "page: -1s is not between 0 and 24h",
		"frame_rate: 60" + valid: "60 is not between 15 and 30",
		"regions: [{name: a, people: 2, cameras: 1, muted_cameras: 2}]": "more muted cameras",
		"rooms: 0" + valid:                                                                      "rooms: 0 is not between 1 and",
		"rooms: 10000" + valid:                                                                  "90000 participants across all rooms",
		"regions: [{name: a}]":                                                                  "nobody joins",
		"regions: [{name: a-b}]":                                                                "lower-case letters",
		"regions: [{people: 3}]":                                                                `invalid name ""`,
		"regions: [{name: a, people: 1, cameras: 2}]":                                           "at most one",
		"regions: [{name: a, people: 1, nodes: 0}]":                                             "no region has a node",
		"regions: [{name: a, people: 1, nodes: 99}]":                                            "limit of 32",
		"regions: [{name: a, people: 1}, {name: a}]":                                            "a is listed twice",
		"regions: [{name: a, people: 1}]\nfaults: [{at: 1s, do: kill node b}]":                  `unknown region "b"; use one of a`,
		"regions: [{name: a, people: 1}]\nfaults: [{at: 1s, do: explode}]":                      "kill node lyon",
		"regions: [{name: a, people: 1}]\ngoals: [{a: b}]":                                      "a.yaml:2",
		"regions: [{name: a, people: 1}]\n#" + strings.Repeat("x", maxFileSize):                 "larger than",
		"regions: [{name: a, people: 1}]\nfaults: [" + strings.Repeat("{do: cut},", 1001) + "]": "1001 faults exceed",
	} {
		_, err := Parse("a.yaml", []byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") || !strings.HasPrefix(err.Error(), "a.yaml") {
			t.Errorf("%.60q: %v; want one line with %q", text, err, want)
		}
	}
}

func TestFaultTimesScaleWithDuration(t *testing.T) {
	s, err := Parse("a.yaml", []byte("{duration: 2h, regions: [{name: a, people: 1}], faults: [{at: 20m, do: kill leader}, {at: 119m, do: add node}]}"))
	if err != nil {
		t.Fatal(err)
	}
	s.Last(2 * time.Minute)
	if s.Duration != 2*time.Minute || s.Faults[0].At != 20*time.Second || s.Faults[1].At != 119*time.Second || s.Check() != nil {
		t.Errorf("%+v", s)
	}
}

func TestScenariosFitTheMachine(t *testing.T) {
	for text, want := range map[string]string{
		"{cores: 6, rooms: 1000, regions: [{name: a, people: 1}]}":                                               "333 rooms, 333 people",
		"{cores: 6, rooms: 2, regions: [{name: a, people: 5}]}":                                                  "1 rooms, 5 people",
		"{cores: 6, regions: [{name: a, people: 400, microphones: 150}, {name: b, people: 300}, {name: voter}]}": "1 rooms, 250 people",
		"{cores: 2, regions: [{name: a, people: 400}]}":                                                          "1 rooms, 400 people",
		"{regions: [{name: a, people: 400}]}":                                                                    "1 rooms, 400 people",
	} {
		s, err := Parse("a.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		s.Fit(2)
		if got := fmt.Sprintf("%d rooms, %d people", s.Rooms, s.People()); got != want || s.Check() != nil {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestActions(t *testing.T) {
	for _, a := range actions {
		if _, err := ParseAction(a.example); err != nil {
			t.Errorf("an example of the help is wrong: %v", err)
		}
	}
	for text, want := range map[string]Action{
		"kill node":          {Verb: KillNode},
		"drain  node lyon":   {Verb: DrainNode, Region: "lyon"},
		"cut a>b":            {Verb: Cut, From: "a", To: "b", OneWay: true},
		"loss a-b 2.5%":      {Verb: Loss, From: "a", To: "b", Loss: 0.025},
		"delay a-b 20ms":     {Verb: Delay, From: "a", To: "b", Delay: 20 * time.Millisecond},
		"rate a-b 1.5Mbit":   {Verb: Rate, From: "a", To: "b", Rate: 1.5e6},
		"kill leader":        {Verb: KillLeader},
		"starve node a 1/8":  {Verb: StarveNode, Region: "a", Sharers: 8},
		"heal a-b":           {Verb: Heal, From: "a", To: "b"},
		"add node marseille": {Verb: AddNode, Region: "marseille"},
	} {
		got, err := ParseAction(text)
		want.Text = strings.Join(strings.Fields(text), " ")
		if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%q: %+v, %v; want %+v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "kill", "kill node a b", "kill leader a", "cut", "cut a", "cut a-a", "cut -b", "cut a-b now", "loss a-b", "loss a-b 5", "loss a-b 101%",
		"loss a-b -1%", "loss a-b NaN%", "delay a-b 5", "delay a-b 11s", "rate a-b 0Mbit", "rate a-b 5", "rate a-b NaNMbit", "node kill",
		"starve node a", "starve node a 8", "starve node a 1/0", "starve node a 1/101",
	} {
		if a, err := ParseAction(text); err == nil {
			t.Errorf("%q: no error but %+v", text, a)
		}
	}
}

func TestMeasurementStartsAfterSettle(t *testing.T) {
	s, err := Parse("a.yaml", []byte("ramp: 20s\nsettle: 5s\nregions: [{name: a, people: 2, cameras: 2, muted_cameras: 1}]"))
	if err != nil {
		t.Fatal(err)
	}
	if p := s.planOf(s.Regions[0], Target{}); p.Ramp != 25*time.Second || p.Settle != 5*time.Second || p.Groups[0].MutedCameras != 1 {
		t.Errorf("%+v", p)
	}
}
