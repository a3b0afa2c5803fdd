package compose

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/node/egress/file"
)

// listeners returns n participants without video, whose identities are "0", "1" and so on.
func listeners(n int) []file.Participant {
	out := make([]file.Participant, n)
	for i := range out {
		out[i].Identity = fmt.Sprint(i)
	}
	return out
}

// seated lists the tiles in order: an identity, with "s" for its screen share, or the counter.
func seated(tiles []tile) string {
	var out []string
	for _, t := range tiles {
		switch {
		case t.more > 0:
			out = append(out, fmt.Sprint("+", t.more))
		case t.screen:
			out = append(out, t.identity+"s")
		default:
			out = append(out, t.identity)
		}
	}
	return strings.Join(out, " ")
}

func TestLargeRoomShowsSpeakerScreensAndCameras(t *testing.T) {
	participants := listeners(30)
	participants[27].Camera = "c"
	for _, tc := range []struct{ layout, screen, want string }{
		{"grid", "", "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 27 29 +6"},
		{"speaker", "", "29 27 0 1 2 3 +24"},
		{"single-speaker", "", "29"},
		{"grid", "s", "28s 29 27 0 1 2 +25"},
	} {
		participants[28].Screen = tc.screen
		if got := seated(new(seating).arrange(tc.layout, participants, "29", 1280, 720)); got != tc.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tc.layout, got, tc.want)
		}
	}
	if got := seated(new(seating).arrange("speaker", participants[:28], "", 1280, 720)); !strings.HasPrefix(got, "27 ") {
		t.Errorf("before anyone has spoken, the only camera is not the large tile: %s", got)
	}
}

func TestSpeakersTradePlaces(t *testing.T) {
	var s seating
	participants := listeners(10)
	for _, step := range []struct{ speaker, want string }{
		{"0", "0 1 2 3 4 5 +4"},
		{"3", "3 1 2 0 4 5 +4"},
		{"9", "9 1 2 0 4 3 +4"},
		{"3", "3 1 2 0 4 9 +4"},
	} {
		if got := seated(s.arrange("speaker", participants, step.speaker, 1280, 720)); got != step.want {
			t.Errorf("%s speaks: got %s, want %s", step.speaker, got, step.want)
		}
	}
}

// Two participants without cameras who take turns in a room full of cameras both keep their tiles.
func TestDialogueDoesNotSwapTiles(t *testing.T) {
	var s seating
	participants := listeners(30)
	for i := range participants[:28] {
		participants[i].Camera = fmt.Sprint("c", i)
	}
	s.arrange("grid", participants, "28", 1280, 720)
	before := seated(s.arrange("grid", participants, "29", 1280, 720))
	if after := seated(s.arrange("grid", participants, "28", 1280, 720)); after != before {
		t.Errorf("before %s\nafter  %s", before, after)
	}
}

// Through any sequence of changes, the speaker is shown and highlighted, the counter is right, no camera is hidden
// behind a listener, and each change moves at most one of the tiles that stay.
func TestSeatingIsStable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s seating
		layout := rapid.SampledFrom([]string{"grid", "speaker"}).Draw(t, "layout")
		participants, speaker := listeners(rapid.SampledFrom([]int{3, 8, 26, 40}).Draw(t, "participants")), ""
		before := s.arrange(layout, participants, speaker, 1280, 720)
		for step := range 30 {
			i := rapid.IntRange(0, len(participants)-1).Draw(t, "who")
			switch p := &participants[i]; rapid.SampledFrom([]string{"speak", "camera", "join", "leave"}).Draw(t, "change") {
			case "speak":
				speaker = p.Identity
			case "camera":
				p.Camera = map[string]string{"": "c" + p.Identity}[p.Camera]
			case "join":
				participants = slices.Insert(participants, i, file.Participant{Identity: fmt.Sprint("new", step)})
			case "leave":
				if len(participants) > 2 {
					participants = slices.Delete(participants, i, i+1)
				}
			}
			tiles := s.arrange(layout, participants, speaker, 1280, 720)
			if again := s.arrange(layout, participants, speaker, 1280, 720); !slices.Equal(tiles, again) {
				t.Fatalf("%s becomes %s without a change", seated(tiles), seated(again))
			}
			listenerShown := slices.ContainsFunc(tiles, func(t tile) bool { return t.more == 0 && t.source == "" && !slices.Contains(s.speakers, t.identity) })
			hidden, moved := 0, 0
			for _, p := range participants {
				is := func(t tile) bool { return t.identity == p.Identity }
				at, was := slices.IndexFunc(tiles, is), slices.IndexFunc(before, is)
				switch {
				case at < 0 && (p.Identity == speaker || p.Camera != "" && listenerShown):
					t.Fatalf("%+v is not in %s", p, seated(tiles))
				case at < 0:
					hidden++
				case tiles[at].speaking != (p.Identity == speaker):
					t.Fatalf("%s speaks, but the tile is %+v", speaker, tiles[at])
				case was >= 0 && was != at && (grid(layout) || at > 0 && was > 0):
					moved++
				}
			}
			if hidden != tiles[len(tiles)-1].more || moved > 1 {
				t.Fatalf("%d hidden, %d moved:\nbefore %s\nafter  %s", hidden, moved, seated(before), seated(tiles))
			}
			before = tiles
		}
	})
}

// Notes that an older release stored do not say who is muted, so nobody is marked.
func TestMutedIcon(t *testing.T) {
	var n file.Note
	if err := json.Unmarshal([]byte(`{"people":[{"identity":"ann","name":"Ann","camera":"a"},{"identity":"bob","name":"Bob","muted":true}]}`), &n); err != nil {
		t.Fatal(err)
	}
	tiles := new(seating).arrange("grid-light", *n.Participants, "bob", 1280, 720)
	if ann, bob := tiles[0].graphic(), tiles[1].graphic(); ann.Muted || ann.Name != "Ann" || !ann.Light || !bob.Muted || bob.Speaking {
		t.Errorf("%+v, %+v", ann, bob)
	}
}
