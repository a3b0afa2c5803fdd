package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestDevConfig(t *testing.T) {
	file := filepath.Join(t.TempDir(), "app.yaml")
	// The file has a byte order mark and Windows line endings.
	text := "\ufeffwebhook:\r\n  urls: http://127.0.0.1:1/a\r\nroom:\r\n  max_participants: 7\r\nturn: {udp_port: 3478}\r\naudit: {dir: audit}\r\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	common, err := devConfig(file, []string{"http://127.0.0.1:2/b?x=1,2"})
	if err != nil {
		t.Fatal(err)
	}
	regions := []string{"paris", "lyon"}
	for i, region := range regions {
		c := devNodeConfig(common, i, regions, t.TempDir())
		if err := c.Validate(); err != nil {
			t.Error(err)
		}
		if !slices.Equal(c.Webhook.URLs, []string{"http://127.0.0.1:1/a", "http://127.0.0.1:2/b?x=1,2"}) || c.Room.MaxParticipants != 7 {
			t.Errorf("%s has %+v and %+v", region, c.Webhook, c.Room)
		}
		if c.Ports.Signal != 7880+10*i || c.TURN.UDP != 3478+10*i || c.TURN.TLS != 0 || !strings.HasSuffix(c.Audit.Dir, "/audit/"+region) {
			t.Errorf("%s has %+v, %+v and %+v", region, c.Ports, c.TURN, c.Audit)
		}
	}
}
