package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"maille/node/config"
)

func TestMeetingSetup(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(file, config.Sample(), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		domain string
		ok     bool
	}{{"https://meet.example.org", false}, {"meet.example.org", true}, {"second.example.org", false}} {
		cmd := meetingSetupCommand()
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		cmd.SetArgs([]string{tt.domain, "-c", file, "--advertise", "192.0.2.10"})
		if err := cmd.Execute(); (err == nil) != tt.ok {
			t.Fatalf("%s: %v", tt.domain, err)
		}
	}
	cfg, err := config.Read(file)
	if err != nil || !cfg.Meetings.On() || cfg.HTTPS.Domain != "meet.example.org" || cfg.Advertise != "192.0.2.10" || len(cfg.Keys["meetings"]) < 32 {
		t.Errorf("%v:\n%s", err, cfg.Text())
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file with the API secret is not private: %v, %v", info, err)
	}
}
