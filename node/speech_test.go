package node

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"maille/bench/sim"
	"maille/node/subtitles"
)

func TestEmbeddedNodeRunsTheSpeechEngine(t *testing.T) {
	network := sim.New(1)
	defer network.Close()
	o := testOptions(t, network.Host("node-paris", "paris", "10.0.0.1"))
	o.Config.Transcribe.EngineDir = t.TempDir()
	if err := os.Mkdir(filepath.Join(o.Config.Transcribe.EngineDir, "current"), 0o755); err != nil {
		t.Fatal(err)
	}
	n, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if got := implementing[*subtitles.Service](n.parts)[0].Abilities(); !slices.Contains(got.Languages, "fr") {
		t.Errorf("got %+v", got)
	}
}
