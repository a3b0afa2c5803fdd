package usage

import (
	"testing"
	"time"
)

func TestParseCPUTimes(t *testing.T) {
	// The name of a process may contain spaces and parentheses.
	got, err := parseProcess([]byte("42 (a) b) S 1 42 42 0 -1 4194560 100 0 0 0 150 50 7 8 20 0 9 0 100 200 300\n"))
	if err != nil || got != 2*time.Second {
		t.Errorf("%s %v", got, err)
	}
	if _, err := parseProcess([]byte("42 (maille) S 1")); err == nil {
		t.Error("a truncated line was accepted")
	}
	all, idle, stolen, err := parseMachine([]byte("cpu  100 0 100 500 100 50 50 100 7 7\ncpu0 1 1 1 1 1 1 1 1 1 1\n"))
	if err != nil || all != 10*time.Second || idle != 6*time.Second || stolen != time.Second {
		t.Errorf("%s %s %s %v", all, idle, stolen, err)
	}
	if _, _, _, err := parseMachine([]byte("cpu 1 2\n")); err == nil {
		t.Error("a truncated line was accepted")
	}
}
