package main

import (
	"cmp"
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
	key := ""
	for _, tt := range []struct {
		domain string
		ok     bool
	}{{"https://meet.example.org", false}, {"typo.example.org", true}, {"meet.example.org", true}, {"edited.example.org", false}} {
		if text, _ := os.ReadFile(file); tt.domain == "edited.example.org" && os.WriteFile(file, append(text, "drain_s: 9\n"...), 0o600) != nil {
			t.Fatal("cannot edit the file")
		}
		before, _ := config.Read(file)
		key = cmp.Or(key, before.Keys["meetings"])
		cmd := meetingSetupCommand()
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		cmd.SetArgs([]string{tt.domain, "-c", file, "--advertise", "192.0.2.10", "--https-cert", "a.crt", "--https-key", "a.key"})
		if err := cmd.Execute(); (err == nil) != tt.ok {
			t.Fatalf("%s: %v", tt.domain, err)
		}
	}
	cfg, err := config.Read(file)
	if err != nil || !cfg.Meetings.On() || cfg.HTTPS.Domain != "meet.example.org" || cfg.Advertise != "192.0.2.10" || len(cfg.Keys["meetings"]) < 32 {
		t.Errorf("%v:\n%s", err, cfg.Text())
	}
	if cert, _ := filepath.Abs("a.crt"); cfg.HTTPS.Cert != cert || cfg.Keys["meetings"] != key {
		t.Errorf("the certificate is %s, or the first API key was replaced", cfg.HTTPS.Cert)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file with the API secret is not private: %v, %v", info, err)
	}
}
