package main

import (
	"context"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/docs"
	"maille/node/auth"
	"maille/node/config"
)

// block matches the code blocks in a page that are meant to be pasted, and captures their language.
var block = regexp.MustCompile("(?ms)^```(sh|yaml)\n(.*?)^```")

// skippedCommands matches commands that run until stopped, take a long time, or need files, machines, LiveKit
// or a sign-in provider that the test does not have, and those that would change a node installed on this machine.
var skippedCommands = regexp.MustCompile(`/etc/maille|^maille (dev|page-server|speech|minutes|cutover|` +
	`config (import|check) livekit|audit verify|node token|meeting (setup|test-sign-in)|` +
	`user (show|sign-out|export|transfer|erase)|keys (add --replaces|withdraw|rotate certificates)|` +
	`bench (run|capacity|versus|agent|compare|plan users\.csv))\b`)

// pages returns the language and text of the code blocks in each manual page.
func pages(t *testing.T) map[string][][]string {
	t.Helper()
	out := make(map[string][][]string)
	for _, name := range docs.Names() {
		out[name] = block.FindAllStringSubmatch(docs.Page(name, func(string, string) string { return "" }), -1)
	}
	if len(out) < 5 {
		t.Fatal("only these pages: ", docs.Names())
	}
	return out
}

// Every configuration snippet in the manual can be loaded.
func TestSettingsInPages(t *testing.T) {
	found := 0
	for name, blocks := range pages(t) {
		for _, b := range blocks {
			if b[1] != "yaml" || strings.HasPrefix(b[2], "scrape_configs:") { // Prometheus configuration, not maille's
				continue
			}
			found++
			file := filepath.Join(t.TempDir(), "node.yaml")
			if err := os.WriteFile(file, []byte(b[2]), 0o600); err != nil {
				t.Fatal(err)
			}
			_, err := config.Load(file)
			if name == "load" {
				_, err = loadScenario(file)
			}
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if found == 0 {
		t.Error("no settings")
	}
}

// insideEnv is set when this test binary is running in its own network namespace.
const insideEnv = "MAILLE_TEST_PAGES"

// The commands in the manual succeed against maille dev when run in the order in which they appear. The nodes use fixed
// ports, so the test needs a network namespace.
func TestCommandsInPages(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("slow")
	}
	if os.Getenv(insideEnv) == "" {
		if os.Geteuid() != 0 || os.Getenv(isolationEnv) != isolated {
			t.Skip("needs root to make mount and network namespaces")
		}
		ns := newNamespace(t)
		ns.run(t, "ip", "link", "set", "lo", "up")
		c := ns.command(t.Context(), os.Args[0], "-test.run", "^TestCommandsInPages$", "-test.v")
		c.Env = append(os.Environ(), insideEnv+"=1")
		if out, err := c.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	_ = os.Unsetenv(insideEnv) // nodes reject unknown variables
	dir := t.TempDir()
	sample := filepath.Join(dir, "app.yaml") // as in app.md
	if err := os.WriteFile(sample, []byte(output(t, "config", "sample")), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	mesh, log := maille(ctx, "dev", "-c", sample), new(safeBuffer)
	mesh.Stdout, mesh.Stderr = log, log
	if err := mesh.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		_ = mesh.Wait()
		if t.Failed() {
			t.Logf("--- maille dev\n%s", log)
		}
	})
	poll(t, "the mesh is ready", func() bool { return strings.Contains(log.String(), "Stop with Ctrl-C") })
	for _, room := range []string{"standup", "demo"} {
		joinRoom(t, "ws://127.0.0.1:7880", room, "ann")
		joinRoom(t, "ws://127.0.0.1:7890", room, "ben")
	}
	wrapper := "#!/bin/sh\nMAILLE_TEST_RUN=1 exec " + os.Args[0] + " \"$@\"\n"
	if err := os.WriteFile(filepath.Join(dir, "maille"), []byte(wrapper), 0o755); err != nil {
		t.Fatal(err)
	}
	ran := 0
	all := pages(t)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		current := dir
		for _, b := range all[name] {
			for line := range strings.Lines(b[2]) {
				if strings.Contains(line, "cd ~/") { // the page continues in a directory of its own
					current = t.TempDir()
				}
				if skippedCommands.MatchString(line) || !strings.HasPrefix(line, "maille ") && !strings.Contains(line, "$(maille ") {
					continue
				}
				ran++
				c := exec.CommandContext(t.Context(), "sh", "-ec", line)
				c.Dir, c.Env = current, append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
				if out, err := c.CombinedOutput(); err != nil {
					t.Errorf("%s: %s%v\n%s", name, line, err, out)
				}
			}
		}
	}
	if ran < 10 {
		t.Errorf("only %d commands ran", ran)
	}
}

// joinRoom adds a participant to a room for the rest of the test.
func joinRoom(t *testing.T, url, room, name string) {
	t.Helper()
	token, err := auth.Mint(auth.DevKey, "secret", &auth.Claims{Identity: name, Video: &auth.Grants{RoomJoin: true, Room: room}}, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), connectTimeout)
	defer cancel()
	c, err := client.Connect(ctx, client.Options{URL: url, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(); http.DefaultClient.CloseIdleConnections() })
}
