package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConfigCheckReadsPrompts(t *testing.T) {
	dir := t.TempDir()
	check := func(name, content string) (string, error) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return run("config", "check", filepath.Join(dir, "node.yaml"))
	}
	out, err := check("node.yaml", `{name: n1, region: paris, data_dir: data, certs_dir: certs, bind: 127.0.0.1, advertise: 127.0.0.1, admin: "127.0.0.1:1",
  bootstrap_expect: 1, gossip_keys: [MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=], keys: {app: 0123456789abcdefghijklmnopqrstuvwxyz},
  sip: {port: 5060, sentences: prompts}}`)
	if err != nil || !strings.Contains(out, "warning: sip.sentences: open "+filepath.Join(dir, "prompts")) {
		t.Errorf("without the directory: %v\n%s", err, out)
	}
	if err := os.Mkdir(filepath.Join(dir, "prompts"), 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err = check("prompts/code.mp3", "ID3"); err != nil || !strings.Contains(out, "code.mp3 is not a .wav") {
		t.Errorf("with an MP3 file: %v\n%s", err, out)
	}
	if out, err = check("prompts/code.wav", "ID3"); err == nil || !strings.Contains(err.Error(), "code.wav: not a WAV") {
		t.Errorf("with a file that stops the node: %v\n%s", err, out)
	}
}
