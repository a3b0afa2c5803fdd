package main

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"maille/node/config"
)

const deploy = "../../deploy/"

var (
	// shownCommand matches command lines in docs, scripts and systemd units.
	shownCommand = regexp.MustCompile("(?m)(?:^\\s*|[`'(;|&] ?|/usr/bin/|do |until |-- )maille ((?:[a-z-][^`;|&#>)\\n]*)?)")
	quotedText   = regexp.MustCompile(`"[^"]*"|'[^']*'`)
)

// commandLines returns the maille command lines in text, split into arguments as a shell would split them.
func commandLines(text string) (out [][]string) {
	for _, m := range shownCommand.FindAllStringSubmatch(strings.ReplaceAll(text, "\\\n", " "), -1) {
		out = append(out, strings.Fields(quotedText.ReplaceAllString(m[1], "x")))
	}
	return out
}

// checkCommand returns an error if maille would reject a command line.
func checkCommand(args []string) error {
	cmd, rest, err := root().Find(args)
	if err != nil {
		return err
	}
	if !cmd.Runnable() {
		if len(rest) > 0 {
			return fmt.Errorf("%s has no command %s", cmd.CommandPath(), rest[0])
		}
		return nil
	}
	if err := cmd.ParseFlags(rest); err != nil {
		return err
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}

// Every maille command line that appears in the docs, scripts and systemd units is valid.
func TestShownCommands(t *testing.T) {
	files, err := filepath.Glob("../../docs/*.md")
	if len(files) == 0 || err != nil {
		t.Fatal("no pages: ", err)
	}
	files = append(files, "../../README.md")
	err = filepath.WalkDir(deploy, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !strings.HasSuffix(path, "_test.go") {
			files = append(files, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	shown := make(map[string]bool)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, args := range commandLines(string(text)) {
			line := strings.Join(args, " ")
			shown[line] = true
			if err := checkCommand(args); err != nil {
				t.Errorf("%s: maille %s: %v", strings.TrimPrefix(file, "../../"), line, err)
			}
		}
	}
	// Check that the regular expression finds some known commands.
	for _, line := range []string{
		"serve -c /etc/maille/node.yaml", "node drain --wait", "config check /etc/maille/node.yaml", "status",
		"cert node --ca ca --name $n --region paris --dir $n", "cluster recover -c /etc/maille/node.yaml --yes",
	} {
		if !shown[line] {
			t.Errorf("not found: maille %s", line)
		}
	}
	for _, args := range [][]string{{"node", "explode"}, {"serve", "--nonsense"}, {"nothing"}, {"config", "check"}} {
		if checkCommand(args) == nil {
			t.Errorf("maille %s is accepted", args)
		}
	}
}

type composeFile struct {
	Services map[string]struct {
		Command         []string
		Entrypoint      []string
		Volumes         []string
		Environment     map[string]string
		StopGracePeriod string `yaml:"stop_grace_period"`
	}
}

func readCompose(t *testing.T, file string) composeFile {
	t.Helper()
	b, err := os.ReadFile(deploy + "compose/" + file)
	if err != nil {
		t.Fatal(err)
	}
	var c composeFile
	if err := yaml.Unmarshal(b, &c); err != nil {
		t.Fatal(err)
	}
	return c
}

// systemd and Docker give a node enough time to drain its clients and shut down.
func TestStopTimeouts(t *testing.T) {
	required := time.Duration(config.Default().DrainS)*time.Second + closeTimeout
	unit, err := os.ReadFile(deploy + "maille.service")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(unit), "\nTimeoutStopSec=")
	seconds, _, _ := strings.Cut(rest, "\n")
	given := map[string]string{"maille.service": seconds + "s", "one-server.yaml": readCompose(t, "one-server.yaml").Services["maille"].StopGracePeriod}
	for name, s := range readCompose(t, "compose.yaml").Services {
		if name != "setup" {
			given["container "+name] = s.StopGracePeriod
		}
	}
	for what, text := range given {
		if d, err := time.ParseDuration(text); err != nil || d < required {
			t.Errorf("%s gives %q to stop, and a node needs %v", what, text, required)
		}
	}
}

// composeSetup returns a function that runs the compose file's setup script in dir.
func composeSetup(t *testing.T, dir string) func(environ ...string) string {
	t.Helper()
	bin := t.TempDir()
	wrapper := fmt.Sprintf("#!/bin/sh\nMAILLE_TEST_RUN=1 exec %s \"$@\"\n", os.Args[0])
	if err := os.WriteFile(filepath.Join(bin, "maille"), []byte(wrapper), 0o755); err != nil {
		t.Fatal(err)
	}
	return func(environ ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", deploy+"compose/setup.sh", dir)
		cmd.Env = append(append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH")), environ...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return string(out)
	}
}

// The compose file's setup container generates valid configurations for the other containers, and keeps the keys when
// it runs again.
func TestComposeSetup(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	dir := t.TempDir()
	setup := composeSetup(t, dir)
	out := setup("ADDRESS=192.0.2.10")
	for _, port := range []string{"7880", "7890", "7900"} {
		if !strings.Contains(out, "http://127.0.0.1:"+port+"/#room=demo&") {
			t.Errorf("no page on port %s:\n%s", port, out)
		}
	}
	c := readCompose(t, "compose.yaml")
	ports := make(map[config.Ports]bool)
	var first map[string]string
	for name, s := range c.Services {
		if name == "setup" {
			continue
		}
		file := filepath.Join(dir, strings.TrimPrefix(s.Command[slices.Index(s.Command, "-c")+1], "/var/lib/maille/"))
		cfg, err := config.Load(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := cfg.Check(); err != nil {
			t.Error(err)
		}
		if cfg.Name != name || cfg.CertsDir != filepath.Join(dir, name, "certs") || ports[cfg.Ports] {
			t.Errorf("%s has name %s, %s and ports %v", name, cfg.Name, cfg.CertsDir, cfg.Ports)
		}
		ports[cfg.Ports], first = true, cfg.Keys
	}
	if len(ports) != 3 {
		t.Errorf("%d regions", len(ports))
	}
	setup("ADDRESS=127.0.0.1")
	cfg, err := config.Load(filepath.Join(dir, "lyon/node.yaml"))
	if err != nil || cfg.Advertise != "127.0.0.1" || fmt.Sprint(cfg.Keys) != fmt.Sprint(first) {
		t.Errorf("a second start: %v, address %s, the same keys: %v", err, cfg.Advertise, fmt.Sprint(cfg.Keys) == fmt.Sprint(first))
	}
}

// freePortOffset returns an offset to add to the default ports so that the ports of three nodes are all free.
func freePortOffset(t *testing.T) int {
	t.Helper()
	taken := func(port int) bool {
		addr := fmt.Sprintf("127.0.0.1:%d", port)
		tcp, err := net.Listen("tcp", addr)
		if err != nil {
			return true
		}
		defer tcp.Close()
		udp, err := net.ListenPacket("udp", addr)
		if err != nil {
			return true
		}
		return udp.Close() != nil
	}
	p := config.Default().Ports
	for from := lowestPort - defaultAdminPort; from+p.Gossip < highestPort; from += 100 {
		if !slices.ContainsFunc([]int{p.Signal, p.MediaTCP, p.MediaUDP, p.Link, p.Cluster, p.Gossip, defaultAdminPort}, func(port int) bool {
			return taken(port+from) || taken(port+from+10) || taken(port+from+20)
		}) {
			return from
		}
	}
	t.Fatal("no free ports")
	return 0
}

// The three regions of the compose file discover each other and elect a leader.
func TestComposeStarts(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*stepTimeout)
	dir, from := t.TempDir(), freePortOffset(t)
	composeSetup(t, dir)("ADDRESS=127.0.0.1", fmt.Sprintf("PORTS_FROM=%d", from))
	var all []*process
	defer func() {
		cancel()
		for _, p := range all {
			_ = p.cmd.Wait()
			if t.Failed() {
				t.Logf("--- %s\n%s", p.name, p.log)
			}
		}
	}()
	for name, s := range readCompose(t, "compose.yaml").Services {
		if name == "setup" {
			continue
		}
		args := strings.Split(strings.ReplaceAll(strings.Join(s.Command, "\x00"), "/var/lib/maille", dir), "\x00")
		p := &process{name: name, admin: fmt.Sprintf("127.0.0.1:%d", defaultAdminPort+from), cmd: maille(ctx, args...), log: new(safeBuffer)}
		p.cmd.Stdout, p.cmd.Stderr, p.cmd.Dir = p.log, p.log, "/"
		if err := p.cmd.Start(); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	poll(t, "three regions with a leader", func() bool {
		s := statusOf(all[0])
		return s != nil && s.Leader != "" && len(s.Nodes) == 3 && linksUp(s) == 2
	})
	if out := output(t, "node", "drain", "lyon", "--admin", all[0].admin); !strings.Contains(out, "lyon is draining") {
		t.Errorf("paris drains lyon: %s", out)
	}
}
