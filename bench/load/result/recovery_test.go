package result

import (
	"testing"
	"time"
)

func TestRecoveryGoal(t *testing.T) {
	goals, err := ParseSLO("recovery.max<2500ms")
	if err != nil {
		t.Fatal(err)
	}
	// Each character is one second after the fault: full quality, half the bitrate, or a frozen video.
	for after, met := range map[string]bool{"FFF": true, "hhFFF": true, "hhhFFF": false, "FFhFFF": false, "zzzFFF": false, "hh": false} {
		r := Result{Begun: time.Unix(1000, 3e8)}
		r.Starved = []Period{{r.Begun.Add(5 * time.Second), r.Begun.Add(7 * time.Second)}}
		for i, c := range "hhFFF" + "hh" + after {
			s := map[rune]Second{'F': {Bytes: 100}, 'h': {Bytes: 50}, 'z': {Bytes: 100, Frozen: 1}}[c]
			s.Unix = 1001 + int64(i)
			r.Seconds = append(r.Seconds, s)
		}
		if c := goals[0].check(&r); c.Met != met {
			t.Errorf("%s: %+v", after, c)
		}
	}
}
