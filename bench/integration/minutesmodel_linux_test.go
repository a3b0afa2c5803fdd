package integration

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/node/models/installer"
)

// failingModel installs a server that only notes that it was started, because virtual time is frozen while a process
// runs. Package localmodel tests a working one.
func failingModel(t *testing.T) (dir string, started func() bool) {
	dir = t.TempDir()
	files := installer.Current(dir)
	check(t, errors.Join(os.MkdirAll(filepath.Join(files, "bin"), 0o755),
		os.WriteFile(filepath.Join(files, "bin", "llama-server"), []byte("#!/bin/sh\n: >started\nexit 1\n"), 0o755)))
	return dir, func() bool {
		_, err := os.Stat(filepath.Join(files, "started"))
		return err == nil
	}
}

// The meeting is in paris. Either node may write its transcript, so each has the only model once.
func TestMinutesGoToANodeWithTheModel(t *testing.T) {
	for name, c := range map[string]struct {
		model   string
		regions []string
		runs    bool
	}{
		"in paris":                 {"paris", nil, true},
		"in brest":                 {"brest", nil, true},
		"outside the region limit": {"brest", []string{"paris"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir, started := failingModel(t)
			synctest.Test(t, func(t *testing.T) {
				cluster := startSpeechCluster(t, 115, func(cfg *config.Config) {
					cfg.Transcribe.Minutes.URL = ""
					cfg.Transcribe.Regions = map[string]string{"paris": speechURL("main")}
					if c.regions != nil {
						cfg.RoomRegions = config.RoomRegions{"standup": c.regions}
					}
					if cfg.Region == c.model {
						cfg.Transcribe.Minutes.ModelDir = dir
					}
				}, "paris", "brest")
				ann := cluster.talker("paris", "ann")
				dispatch := cluster.transcribe(c.model, `{"minutes":true}`)
				ann.say()
				cluster.stopTranscribing("paris", dispatch)
				cluster.nextEvent("transcript_ready")
				ann.Close()
				time.Sleep(10 * time.Second)
				if started() != c.runs {
					t.Fatalf("the model has started: %v", started())
				}
				if !c.runs {
					time.Sleep(9 * time.Minute)
					if slices.Contains(cluster.problemKinds("paris"), "minutes_failed") {
						t.Error("the minutes have not waited for a node with the model")
					}
				}
				cluster.nextEvent("minutes_failed")
				if started() != c.runs {
					t.Error("the model has started outside the room's regions")
				}
			})
		})
	}
}
