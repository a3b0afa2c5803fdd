package recorder

import (
	"strings"
	"testing"
	"time"
)

// The active speaker is shown for at least two seconds, and stays selected during a pause.
func TestActiveSpeaker(t *testing.T) {
	var l speakerDetector
	var got []string
	for at := time.Duration(0); at < 20*time.Second; at += 20 * time.Millisecond {
		switch s := at / time.Second; {
		case s < 5:
			l.observe("ann", 20)
			l.observe("bob", 40)
		case s < 6: // a cough
			l.observe("bob", 10)
		case s < 10:
			l.observe("ann", 20)
		case s < 15: // a pause with noise
			l.observe("cleo", 60)
		default:
			l.observe("bob", 30)
		}
		if who, changed := l.activeSpeaker(int64(at + time.Hour)); changed {
			got = append(got, who+" "+at.Truncate(time.Second).String())
		}
	}
	if want := "ann 0s, bob 5s, ann 7s, bob 15s"; want != strings.Join(got, ", ") {
		t.Errorf("%v, want %s", got, want)
	}
}
