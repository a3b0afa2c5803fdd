package load

import (
	"slices"
	"testing"
	"time"

	"maille/bench/load/script"
)

// The first word waits for the publication and is then spoken in full. Later words follow the script's times.
func TestRollCallPublishesLateAndSpeaksAfterwards(t *testing.T) {
	const ms, first, turn, accepted = time.Millisecond, 4 * time.Second, 3 * time.Second, 700 * time.Millisecond
	s := sourcesOf(t, Plan{RollCall: true, Ramp: first, Turn: turn}, Group{Microphones: 1}, nil)[0]
	var speech, toggles []time.Duration
	for at := time.Duration(0); at < first+2*turn; at += script.SlotLength {
		if at == first+accepted {
			s.out.Store(new(output))
		}
		slot := time.Duration(s.scriptSlot(int64(at/script.SlotLength))) * script.SlotLength
		if want := at >= first && at < first+accepted; s.needsPublishing() != want {
			t.Fatalf("at %v, needsPublishing is %t", at, !want)
		}
		if _, open := s.room.script.MicrophoneOpen(0, slot); open != (len(toggles)%2 == 1) {
			toggles = append(toggles, at-first)
		}
		if s.room.script.Speaks(0, slot) {
			speech = append(speech, at-first)
		}
	}
	if want := []time.Duration{0, accepted + 900*ms, turn, turn + 900*ms}; !slices.Equal(toggles, want) {
		t.Errorf("the microphone was switched at %v, want %v", toggles, want)
	}
	if len(speech) != 2*script.WordSlots || speech[0] != accepted+300*ms || speech[script.WordSlots] != turn+300*ms {
		t.Errorf("speech at %v", speech)
	}
}
