package loadtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
)

func TestProfilesAreWritten(t *testing.T) {
	var log strings.Builder
	r := &run{o: Options{Profiles: t.TempDir(), Live: &log}}
	agents := []*agent{exitedAgent(t, `{"result":{},"profile":"YWdlbnQ="}`, ""), exitedAgent(t, `{"result":{}}`, "")}
	agents[1].name = "nice"
	for _, a := range agents {
		if _, err := a.read(func(*result.Snapshot) {}); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.writeProfiles(func() ([]byte, error) { return []byte("own"), nil }, agents); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"coordinator.pprof": "own", "agent-lyon.pprof": "agent"} {
		if got, err := os.ReadFile(filepath.Join(r.o.Profiles, name)); string(got) != want {
			t.Errorf("%s: %q %v", name, got, err)
		}
	}
	if !strings.Contains(log.String(), "none from the agent for nice") {
		t.Errorf("an agent without a profile is not reported: %q", &log)
	}
}

func TestProfileSkipsTheRamp(t *testing.T) {
	if profile, err := profileCPU(time.Hour, time.Hour)(); profile != nil || err != nil {
		t.Errorf("%d bytes, %v", len(profile), err)
	}
}
