package load

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

// sourcesOf returns what the only participant of a plan publishes.
func sourcesOf(t *testing.T, p Plan, g Group, toggled chan struct{}) []*source {
	t.Helper()
	g.Region, g.URL, g.People = "paris", "ws://127.0.0.1:7880", 1
	p.Key, p.Groups, p.Duration = Key{"key", "secret"}, []Group{g}, time.Hour
	if err := p.check(); err != nil {
		t.Fatal(err)
	}
	sources, err := newSources(p.rooms()[0], 0, &p, toggled)
	if err != nil {
		t.Fatal(err)
	}
	return sources
}

// Frame numbers advance while a publisher is disconnected, so that subscribers see a gap. They do not advance while it
// is muted or has left deliberately.
func TestFrameNumbersAdvanceWhileDisconnected(t *testing.T) {
	disconnected := sourcesOf(t, Plan{}, Group{Cameras: 1}, nil)[0]
	away := sourcesOf(t, Plan{Return: 10 * time.Millisecond}, Group{Cameras: 1}, nil)[0]
	muted := sourcesOf(t, Plan{}, Group{Cameras: 1, MutedCameras: 1}, nil)[0]
	for _, s := range []*source{disconnected, away, muted} {
		s.tick(s.room.start.Add(time.Second), nil, nil)
	}
	if disconnected.number != 1 || away.number != 0 || muted.number != 0 {
		t.Errorf("%d, %d and %d frames, want 1, 0 and 0", disconnected.number, away.number, muted.number)
	}
}

// Each process must know what the participants of the others do.
func TestProcessesAgreeOnTheScript(t *testing.T) {
	paris := Group{Region: "paris", URL: "ws://a", Rooms: 2, People: 3, Cameras: 2, Microphones: 3, MutedMicrophones: 1}
	lyon := Group{Region: "lyon", URL: "ws://b", Rooms: 2, People: 2, Cameras: 1, Microphones: 1}
	var scripts [2][]*script.Script
	for i, groups := range [][2]Group{{paris, lyon}, {lyon, paris}} {
		p := plan()
		p.Regions, p.Groups, p.Remote = []string{"paris", "lyon"}, groups[:1], groups[1:]
		p.Ramp, p.Duration, p.Return, p.Mute, p.Chat = 5*time.Second, time.Minute, time.Minute, time.Minute, time.Second
		if err := p.check(); err != nil {
			t.Fatal(err)
		}
		for _, r := range p.rooms() {
			scripts[i] = append(scripts[i], r.script)
		}
	}
	if len(scripts[0]) != 2 || len(scripts[0][1].Members) != 5 || !reflect.DeepEqual(scripts[0], scripts[1]) {
		t.Errorf("paris follows %+v, but lyon %+v", scripts[0], scripts[1])
	}
}

func plan() Plan {
	return Plan{
		Key: Key{"key", "secret"}, Duration: time.Second,
		Groups: []Group{{Region: "paris", URL: "ws://127.0.0.1:7880", People: 2, Cameras: 1}, {Region: "lyon", URL: "wss://lyon.example.org", People: 1}},
	}
}

func TestPlanValidation(t *testing.T) {
	p := plan()
	b, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(b, &p); err != nil {
		t.Fatal(err)
	}
	if err := p.check(); err != nil || p.Layout != "speaker" || p.Codec != "vp8" || len(p.Regions) != 2 || p.Groups[0].Room != "bench" {
		t.Errorf("%+v %v", p, err)
	}
	for want, change := range map[string]func(*Plan){
		"4x4, 5x5, all, audio, none":              func(p *Plan) { p.Layout = "2x2" },
		"use one of vp8, vp9, h264":               func(p *Plan) { p.Codec = "av1" },
		"it must be between 15 and 30":            func(p *Plan) { p.FrameRate = 60 },
		"missing API key or secret":               func(p *Plan) { p.Key.Secret = "" },
		"use a positive duration such as 30s":     func(p *Plan) { p.Duration = 0 },
		"at most one of each":                     func(p *Plan) { p.Groups[0].Cameras = 3 },
		"use a URL such as ws://127.0.0.1:7880":   func(p *Plan) { p.Groups[1].URL = "127.0.0.1:7880" },
		`URL "http://x"; use a URL such as ws://`: func(p *Plan) { p.Groups[1].Others = []string{"http://x"} },
		"one process can simulate 1 to 10000":     func(p *Plan) { p.Groups[0].Rooms = 1e6 },
		"the plan has 0 participants":             func(p *Plan) { p.Groups = nil },
		"the limit is 20000":                      func(p *Plan) { p.Remote = []Group{{People: 1e9, Rooms: 1e9}} },
	} {
		p := plan()
		change(&p)
		if err := p.check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestTaintReasons(t *testing.T) {
	fine := result.Machine{All: 20 * time.Second, Idle: 9 * time.Second}
	for name, tc := range map[string]struct {
		machine result.Machine
		strain  overload
		want    string
	}{
		"fine":        {machine: fine, strain: overload{late: 10, ticks: 1000}},
		"full":        {machine: result.Machine{All: 20 * time.Second}, want: "the machine was overloaded (0% idle)"},
		"stolen":      {machine: result.Machine{All: 20 * time.Second, Idle: 9 * time.Second, Stolen: time.Second}, want: "other virtual machines took 5%"},
		"late media":  {machine: fine, strain: overload{late: 11, ticks: 1000}, want: "11 of 1000 video frames"},
		"long wait":   {machine: fine, strain: overload{wait: time.Second}, want: "waited up to 1s"},
		"full socket": {machine: fine, strain: overload{overflowed: 1}, want: "1 packets were dropped"},
	} {
		got := taintReasons(tc.machine, tc.strain)
		if len(got) > 1 || !strings.Contains(strings.Join(got, ""), tc.want) || (len(got) == 0) != (tc.want == "") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// A microphone that is published muted asks to be unmuted each time it is its turn to speak, and sends speech only
// after it has been unmuted.
func TestMutedMicrophonesUnmuteForTheirTurns(t *testing.T) {
	toggled := make(chan struct{}, 1)
	s := sourcesOf(t, Plan{}, Group{Microphones: 1, MutedMicrophones: 1}, toggled)[0]
	var unmuted time.Duration
	turns := 0
	for at := time.Duration(0); at < 2*time.Minute; at += script.SlotLength {
		before := s.number
		s.tick(s.room.start.Add(at), nil, nil)
		select {
		case <-toggled:
			if !s.muted.Load() {
				unmuted = at
				turns++
			}
		default:
		}
		if s.number != before && (s.muted.Load() || at-unmuted < 450*time.Millisecond) {
			t.Fatalf("speech at %s; muted %t, unmuted at %s", at, s.muted.Load(), unmuted)
		}
	}
	if turns < 5 || s.number < 1000 {
		t.Errorf("%d turns with %d packets of speech", turns, s.number)
	}
}
