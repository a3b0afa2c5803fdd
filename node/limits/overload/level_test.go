package overload

import (
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
)

func TestSheddingMakesNoRoomForNewWork(t *testing.T) {
	var d Detector
	for _, step := range []struct {
		cpu  float64
		shed Shed
		want view.Overload
	}{
		{0.1, ShedVideo, view.AcceptsAll}, // another process has the CPU
		{1, ShedNothing, view.RefusesJoins},
		{0.6, ShedFrameRate, view.RefusesJoins},
		{0.6, ShedNothing, view.AcceptsAll},
	} {
		for range 10 {
			d.Add(d.Unshed(Usage{CPU: step.cpu, OwnCPU: step.cpu}, step.shed))
		}
		if d.level != step.want {
			t.Errorf("%+v: level %d", step, d.level)
		}
	}
}

func TestDetector(t *testing.T) {
	own := func(cpu ...float64) (out []Usage) {
		for _, c := range cpu {
			out = append(out, Usage{CPU: c, OwnCPU: c})
		}
		return out
	}
	for name, tc := range map[string]struct {
		samples []Usage
		want    []view.Overload
	}{
		"saturation refuses work in order": {own(1, 1, 1, 1, 1, 0.2), []view.Overload{0, 0, 1, 2, 3, 0}},
		"a burst refuses nothing":          {own(0.1, 1, 1, 0.1), []view.Overload{0, 0, 0, 0}},
		"no flapping at a threshold":       {own(0.8, 1, 1, 0.7, 0.7, 0.7), []view.Overload{0, 0, 1, 1, 0, 0}},
		"ffmpeg refuses only recordings":   {slices.Repeat([]Usage{{CPU: 1, OwnCPU: 0.3}}, 6), []view.Overload{0, 0, 1, 1, 1, 1}},
		"memory acts immediately": {
			[]Usage{{Memory: 0.86}, {Memory: 0.82}, {Memory: 0.79}, {Memory: 0.72}, {Memory: 0.6}}, []view.Overload{3, 3, 2, 1, 0},
		},
	} {
		var d Detector
		var got []view.Overload
		for _, u := range tc.samples {
			got = append(got, d.Add(u))
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: levels %v, want %v", name, got, tc.want)
		}
	}
}

func TestGate(t *testing.T) {
	var g Gate
	g.Set(view.RefusesRooms)
	if status.Code(g.Admit(Recording)) != codes.Unavailable || g.Admit(Room) == nil || g.Admit(Join) != nil {
		t.Error("the gate must refuse recordings and rooms, and admit joins")
	}
	if n := g.Refused(); n["recording"] != 1 || n["room"] != 1 || n["join"] != 0 {
		t.Errorf("refusals %v", n)
	}
}
