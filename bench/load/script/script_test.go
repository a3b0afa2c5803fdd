package script

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestEveryRegionAndMicrophoneGetsATurn(t *testing.T) {
	var members []Member
	for i, region := range []int{0, 0, 0, 1, 1, 2} {
		members = append(members, Member{Identity: fmt.Sprint(i), Region: region, Microphone: []Device{On, Muted}[i%2]})
	}
	s := New(Spec{Seed: 1, Members: members})
	var order []int
	speech := time.Duration(0)
	const length = 2 * maxPeriod
	for at := time.Duration(0); at < length; at += SlotLength {
		speakers := s.Speakers(nil, at)
		if len(speakers) > 1 {
			t.Fatalf("%v speak at %v", speakers, at)
		}
		if len(speakers) == 1 {
			speech += SlotLength
			if len(order) == 0 || order[len(order)-1] != speakers[0] {
				order = append(order, speakers[0])
			}
		}
	}
	for i, speaker := range order[:9] {
		if members[speaker].Region != i%3 {
			t.Errorf("turn %d of %v is not in region %d", i, order[:9], i%3)
		}
	}
	if first := slices.Compact(slices.Sorted(slices.Values(order[:9]))); len(first) != len(members) {
		t.Errorf("only %v speak in the first three rounds", first)
	}
	if share := float64(speech) / float64(length); share < .8 || share > .95 {
		t.Errorf("speech fills %.2f of the time", share)
	}
}

func TestActivitiesHaveTheirMeanIntervals(t *testing.T) {
	members := slices.Repeat([]Member{{Camera: On}}, 10)
	s := New(Spec{Seed: 1, Members: members, Return: 10 * time.Minute, Mute: time.Minute, Chat: 10 * time.Second})
	const length = 3 * maxPeriod
	departures, toggles := 0, 0
	for member := range members {
		for at, _ := s.NextDeparture(member, 0); at < length; at, _ = s.NextDeparture(member, at) {
			departures++
			if since, present := s.Present(member, at); present || since != at+awayTime {
				t.Fatalf("member %d leaves at %v, but is present from %v", member, at, since)
			}
		}
		for at := time.Duration(0); at < length; at += time.Second {
			if s.CameraOn(member, at) != s.CameraOn(member, at+time.Second) {
				toggles++
			}
		}
	}
	messages := s.Messages(0, length)
	for what, n := range map[string][2]int{
		"departures": {departures, 180}, "toggles": {toggles, 1800}, "messages": {len(messages), 10_800},
	} {
		if n[0] < n[1]*3/4 || n[0] > n[1]*5/4 {
			t.Errorf("%d %s, want about %d", n[0], what, n[1])
		}
	}
	last := messages[len(messages)-1]
	if found, ok := s.Message(last.ID); !ok || found != last || last.At < length-time.Minute {
		t.Errorf("the last message is %+v, by %d", last, found.Author)
	}
}

func TestLayouts(t *testing.T) {
	var members []Member
	for name := range strings.SplitSeq("lkjihgfedcba", "") {
		members = append(members, Member{Identity: name, Camera: On})
	}
	members[8].Camera = Muted  // d
	members[5].Microphone = On // g
	viewer := Member{Identity: "viewer", Camera: On}
	screen := Member{Identity: "z", Screen: true}
	for name, tc := range map[string]struct {
		layout Layout
		page   int
		others []Member
		shown  string
		width  uint32 // of the first tile
	}{
		"speaker":        {"speaker", 0, members, "g a b c e f", 960},
		"screen first":   {"speaker", 0, append([]Member{screen}, members...), "z g a b c e", 960},
		"grid":           {"3x3", 0, members, "a b c e f g h i j", 426},
		"second page":    {"3x3", 1, members, "k l", 426},
		"after the last": {"3x3", 2, members, "a b c e f g h i j", 426},
		"one page":       {"5x5", 7, members, "a b c e f g h i j k l", 256},
		"all":            {"all", 0, members, "a b c e f g h i j k l", 1280},
		"none":           {"none", 0, members, "", 0},
		"audio":          {"audio", 0, members, "", 0},
		"alone":          {"4x4", 0, nil, "", 0},
		"not arrived":    {"4x4", 0, []Member{{Identity: "late", Camera: On, Arrival: time.Minute}}, "", 0},
	} {
		s := New(Spec{Members: append([]Member{viewer}, tc.others...)})
		tiles, _ := tc.layout.Tiles(s.Videos(nil, tc.layout, time.Second), 0, tc.page)
		var shown []string
		for _, tile := range tiles {
			shown = append(shown, s.Members[tile.Member].Identity)
		}
		if strings.Join(shown, " ") != tc.shown || len(tiles) > 0 && tiles[0].Width != tc.width {
			t.Errorf("%s: %q, with the sizes %v", name, shown, tiles)
		}
	}
}
