package load

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
)

func TestParticipantsTakeTurns(t *testing.T) {
	for _, share := range []float64{1, .33} {
		c := &conversation{rand: rand.New(rand.NewPCG(1, 2)), speakers: 4, share: share, speaker: -1}
		var spoke [4]time.Duration
		changes, last := 0, -1
		const step, length = 20 * time.Millisecond, 10 * time.Hour
		for at := time.Duration(0); at < length; at += step {
			who := c.at(at)
			if who >= 0 {
				spoke[who] += step
			}
			if who != last {
				last = who
				changes++
			}
		}
		sum := 0.
		for i, d := range spoke {
			part := float64(d) / float64(length)
			if sum += part; math.Abs(part-share/4) > .03 {
				t.Errorf("speaker %d of 4 speaks for %.2f of the time, want %.2f", i, part, share/4)
			}
		}
		if want := share * float64(meanTurn) / float64(meanTurn+meanPause); math.Abs(sum-want) > .03 {
			t.Errorf("speech fills %.2f of the time, want %.2f", sum, want)
		}
		if changes < 1000 {
			t.Errorf("%d changes", changes)
		}
	}
}

// Frame numbers advance while a publisher is disconnected, so that subscribers see a gap. They do not advance while it
// is muted or has left deliberately.
func TestFrameNumbersAdvanceWhileDisconnected(t *testing.T) {
	var cut, away, muted source
	away.away.Store(true)
	muted.muted.Store(true)
	for _, s := range []*source{&cut, &away, &muted} {
		s.tick(time.Now(), time.Now(), nil, nil)
	}
	if cut.number != 1 || away.number != 0 || muted.number != 0 {
		t.Errorf("%d, %d and %d frames, want 1, 0 and 0", cut.number, away.number, muted.number)
	}
}

func TestLayouts(t *testing.T) {
	var all []remoteVideo
	for _, name := range strings.Split("abcdefghijkl", "") {
		all = append(all, remoteVideo{sid: name, identity: name})
	}
	all[3].muted = true
	screen := append([]remoteVideo{{sid: "screen", identity: "z", screen: true}}, all...)
	for name, tc := range map[string]struct {
		layout string
		page   int
		all    []remoteVideo
		shown  string // visible sids; width applies to the first
		width  uint32
	}{
		"speaker":        {"speaker", 0, all, "g a b c e f", 960},
		"screen first":   {"speaker", 0, screen, "screen g a b c e", 960},
		"grid":           {"3x3", 0, all, "a b c e f g h i j", 426},
		"second page":    {"3x3", 1, all, "k l", 426},
		"after the last": {"3x3", 2, all, "a b c e f g h i j", 426},
		"everybody":      {"5x5", 7, all, "a b c e f g h i j k l", 256},
		"all":            {"all", 0, all, "a b c e f g h i j k l", 1280},
		"none":           {"none", 0, all, "", 0},
		"nobody":         {"4x4", 0, nil, "", 0},
	} {
		sizes := tileSizes(tc.layout, tc.page, tc.all, "g")
		if len(sizes) != len(tc.all) {
			t.Errorf("%s: %d of %d videos have a size", name, len(sizes), len(tc.all))
		}
		shown := strings.Fields(tc.shown)
		for sid, size := range sizes {
			if size != (tile{}) != slices.Contains(shown, sid) {
				t.Errorf("%s: %s has the size %v", name, sid, size)
			}
		}
		if len(shown) > 0 && sizes[shown[0]].width != tc.width {
			t.Errorf("%s: %s has the size %v", name, shown[0], sizes[shown[0]])
		}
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
		"use one of speaker, 3x3, 4x4, 5x5, all, none": func(p *Plan) { p.Layout = "2x2" },
		"use one of vp8, vp9, h264":                    func(p *Plan) { p.Codec = "av1" },
		"it must be between 15 and 30":                 func(p *Plan) { p.FrameRate = 60 },
		"missing API key or secret":                    func(p *Plan) { p.Key.Secret = "" },
		"use a positive duration such as 30s":          func(p *Plan) { p.Duration = 0 },
		"at most one of each":                          func(p *Plan) { p.Groups[0].Cameras = 3 },
		"use a URL such as ws://127.0.0.1:7880":        func(p *Plan) { p.Groups[1].URL = "127.0.0.1:7880" },
		`URL "http://x"; use a URL such as ws://`:      func(p *Plan) { p.Groups[1].Others = []string{"http://x"} },
		"one process can simulate 1 to 10000":          func(p *Plan) { p.Groups[0].Rooms = 1e6 },
		"the plan has 0 participants":                  func(p *Plan) { p.Groups = nil },
		"it must be greater than 0 and at most 1":      func(p *Plan) { p.Talk = math.NaN() },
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
	talk := &conversation{rand: rand.New(rand.NewPCG(1, 2)), share: .5, speaker: -1}
	s, err := newMicrophone("a", 0, talk)
	if err != nil {
		t.Fatal(err)
	}
	changed := make(chan struct{}, 1)
	s.turnChanged = changed
	s.muted.Store(true)
	start, turns := time.Unix(0, 0), 0
	var unmuted time.Duration
	for at := time.Duration(0); at < 2*time.Minute; at += audioInterval {
		before := s.number
		s.tick(start.Add(at), start, nil, nil)
		if s.number != before && (s.muted.Load() || at-unmuted < unmuteLead) {
			t.Fatalf("speech at %s; muted %t, unmuted at %s", at, s.muted.Load(), unmuted)
		}
		select {
		case <-changed:
			if s.mute(nil, !s.hasTurn.Load()); !s.muted.Load() {
				unmuted = at
				turns++
			}
		default:
		}
	}
	if turns < 5 || s.number < 1000 {
		t.Errorf("%d turns with %d packets of speech", turns, s.number)
	}
}
