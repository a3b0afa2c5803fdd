package integration

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/node/transcribe/installer"
)

// failingModel installs a server that only notes that it was started, because virtual time stands still while a process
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

// The meeting is in paris, which has no model, and is requested from brest, which has one.
func TestMinutesGoToANodeWithTheModel(t *testing.T) {
	for name, c := range map[string]struct {
		regions []string
		runs    bool
	}{
		"no region limit":         {nil, true},
		"model outside the limit": {[]string{"paris"}, false},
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
					if cfg.Region == "brest" {
						cfg.Transcribe.Minutes.ModelDir = dir
					}
				}, "paris", "brest")
				ann := cluster.talker("paris", "ann")
				dispatch := cluster.transcribe("brest", `{"minutes":true}`)
				ann.say()
				cluster.stopTranscribing("brest", dispatch)
				cluster.nextEvent("transcript_ready")
				ann.Close()
				time.Sleep(10 * time.Second)
				if started() != c.runs {
					t.Fatalf("the model has started: %v", started())
				}
				cluster.nextEvent("minutes_failed")
				if started() != c.runs {
					t.Error("the model has started outside the room's regions")
				}
			})
		})
	}
}
