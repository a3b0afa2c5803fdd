package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pion/stun/v4"
)

const (
	longSecret  = "0123456789abcdef0123456789abcdef"
	liveKitFile = "port: 7000\nkeys: {app: " + longSecret + "}\nredis: {address: cache}\nroom: {auto_create: false}\n"
)

func writeTemp(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// served returns the settings that maille serve reads from args.
func served(args ...string) (settings, error) {
	cmd := serveCommand()
	if err := cmd.ParseFlags(args); err != nil {
		return settings{}, err
	}
	if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
		return settings{}, err
	}
	return readSettings(cmd.Flag("config").Value.String(), cmd.Flags())
}

func TestChoiceOfFormat(t *testing.T) {
	gossip := base64.StdEncoding.EncodeToString(make([]byte, 32))
	complete := []string{"MAILLE_NAME=a", "MAILLE_REGION=r", "MAILLE_ADVERTISE=127.0.0.1", "MAILLE_BIND=127.0.0.1", "MAILLE_GOSSIP_KEYS=" + gossip}
	stray := []string{"LIVEKIT_KEYS=stray: x", "LIVEKIT_CONFIG=port: 1", "NODE_IP=10.9.9.9", "LIVEKIT_PORT=1"}
	for name, c := range map[string]struct {
		file, args  string
		env         []string
		want, never string // in the resulting configuration or in the error
	}{
		"LiveKit's file":           {file: liveKitFile, want: "signal: 7000"},
		"ours on top":              {file: liveKitFile, args: "--port 1 --ports-signal 3 --region r", env: []string{"MAILLE_PORTS_SIGNAL=2"}, want: "signal: 3"},
		"HTTPS replaces the proxy": {file: "turn: {enabled: true, domain: t.example, tls_port: 5349, external_tls: true}", args: "--https-domain a.example", want: "tls_port: 443", never: "external"},
		"only variables":           {env: stray, want: "stray"},
		"repeated bind":            {file: liveKitFile, args: "--bind 127.0.0.1 --bind ::1", want: `signal_bind: ["127.0.0.1","::1"]`, never: "\nbind"},
		"bare dev":                 {args: "--dev", want: "dev: true"},
		"dev with LiveKit's keys":  {file: liveKitFile, args: "--dev", want: "app", never: "dev"},
		"dev true":                 {args: "--dev true", env: complete, want: "dev: true"},
		"dev false":                {file: "dev: true", args: "--dev false", env: complete, want: "name: a", never: "dev"},
		"native file":              {file: "name: a\nkeys: {app: x}", env: stray, want: "app", never: "stray"},
		"native variables":         {args: "--dev=true", env: slices.Concat(complete, stray), want: "dev: true", never: "stray"},
		"file valid in both":       {file: "keys: {app: " + longSecret + "}", env: slices.Concat(complete, stray), want: "app", never: "media_udp"},
		"restriction in variable":  {file: "keys: {app: x}", env: []string{"LIVEKIT_ROOM_AUTO_CREATE=false"}, want: "auto_create: false"},
		"LiveKit's spelling":       {file: "limit: {num_tracks: 1_000}", want: "num_tracks: 1000"},
		"native without keys":      {file: "name: a", env: stray, want: "stray", never: "10.9.9.9"},
		"native with shared flags": {file: "name: a", args: "--node-ip 10.1.1.1", want: `advertise: "10.1.1.1"`},
		"native with other flags":  {file: "name: a", args: "--udp-port 1", want: "--udp-port only applies"},
		"typo":                     {file: "nmae: a", env: stray, want: `did you mean "name"`, never: "LiveKit"},
		"mixed":                    {file: "name: a\nturn: {enabled: true}", want: "(turn.enabled) cannot be mixed", never: "did you mean"},
		"a service's file":         {file: "sip_port: 1\nredis: {db: 1}", want: "maille config import"},
		"MAILLE_CONFIG":            {env: []string{"MAILLE_CONFIG=/nowhere"}, want: "/nowhere: no such file"},
		"MAILLE_CONFIG and others": {args: "--dev", env: append([]string{"MAILLE_CONFIG=/nowhere"}, complete...), want: "/nowhere: no such file"},
		"indented setting":         {file: "keys:\n  app: " + longSecret + "\n  log_level: debug", want: "remove the indentation"},
		"repeated list flag":       {file: "name: a", args: "--seeds a:1 --seeds b:1", want: "--seeds is given 2 times"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, kv := range c.env {
				k, v, _ := strings.Cut(kv, "=")
				t.Setenv(k, v)
			}
			args := strings.Fields(c.args)
			if c.file != "" {
				args = append(args, "-c", writeTemp(t, "config.yaml", c.file))
			}
			s, err := served(args...)
			got := "\n" + string(s.Text())
			if err != nil {
				got = err.Error()
			}
			if !strings.Contains(got, c.want) || c.never != "" && strings.Contains(got, c.never) {
				t.Errorf("want %q and not %q in:\n%s", c.want, c.never, got)
			}
		})
	}
}

func TestImportEqualsOriginal(t *testing.T) {
	for text, flag := range map[string]string{
		liveKitFile + "rtc: {use_external_ip: true, stun_servers: ['127.0.0.1:9']}": "--https-domain=meet.example.org",
		"keys: {app: " + longSecret + "}":                                           "--dev", // the result has only keys that LiveKit knows too
	} {
		original := writeTemp(t, "livekit.yaml", text)
		cmd, out := root(), new(strings.Builder)
		cmd.SetOut(out)
		cmd.SetErr(new(strings.Builder))
		cmd.SetArgs([]string{"config", "import", original, flag})
		if err := cmd.Execute(); err != nil {
			t.Fatal(err)
		}
		want, errWant := served("-c", original, flag)
		got, errGot := served("-c", writeTemp(t, "livekit.yaml", out.String()))
		if diff := cmp.Diff(string(want.Text()), string(got.Text())); errWant != nil || errGot != nil || got.translated || diff != "" {
			t.Errorf("%v, %v\n%s\n%s", errWant, errGot, diff, out)
		}
	}
	if _, err := run("config", "import", writeTemp(t, "a.yaml", "port: 7880\nkeys: {app: short}")); err == nil || !strings.Contains(err.Error(), "LiveKit's server starts with such a secret") {
		t.Errorf("short secret: %v", err)
	}
}

func TestWithVerb(t *testing.T) {
	for line, want := range map[string]string{
		"maille":                    "",
		"maille --help":             "--help",
		"maille status":             "status",
		"maille -c node.yaml serve": "-c node.yaml serve",
		"maille --dev --config a":   "serve --dev --config a",
		"/livekit-server":           "serve",
	} {
		if got := strings.Join(withVerb(strings.Fields(line)), " "); got != want {
			t.Errorf("%s: got %q", line, got)
		}
	}
}

func TestAdvertiseBySTUN(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() {
		request := &stun.Message{Raw: make([]byte, 1500)}
		if _, from, err := server.ReadFrom(request.Raw); err == nil && request.Decode() == nil {
			_, _ = server.WriteTo(stun.MustBuild(request, stun.BindingSuccess, &stun.XORMappedAddress{IP: net.IPv4(192, 0, 2, 7)}).Raw, from)
		}
	}()
	file := writeTemp(t, "livekit.yaml", liveKitFile+fmt.Sprintf("rtc: {use_external_ip: true, stun_servers: ['%s']}\n", server.LocalAddr()))
	s, err := served("--config", file, "--data-dir", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if cfg, err := s.complete(t.Context()); err != nil || cfg.Advertise != "192.0.2.7" || !cfg.Standalone() {
		t.Errorf("advertises %q: %v", cfg.Advertise, err)
	}
}

// A node starts with the command line of LiveKit's container, and logs the report.
func TestServeLiveKitFile(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts a process")
	}
	p := freePorts(t, 6)
	file := writeTemp(t, "livekit.yaml", fmt.Sprintf("port: %d\nrtc: {tcp_port: 0}\n", p[0]))
	ctx, cancel := context.WithCancel(t.Context())
	node, log := maille(ctx, "--config", file, "--keys", "app: "+longSecret, "--bind", "127.0.0.1", "--udp-port", fmt.Sprint(p[1]),
		"--data-dir", t.TempDir(), "--drain-s=0", "--admin", fmt.Sprint("127.0.0.1:", p[2]),
		"--ports-link", fmt.Sprint(p[3]), "--ports-cluster", fmt.Sprint(p[4]), "--ports-gossip", fmt.Sprint(p[5])), new(safeBuffer)
	node.Stdout, node.Stderr = log, log
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		cancel()
		_ = node.Wait()
		if t.Failed() {
			t.Log(log)
		}
	}()
	poll(t, "the node serves", func() bool { return strings.Contains(log.String(), fmt.Sprint("is serving ws://127.0.0.1:", p[0])) })
	if !strings.Contains(log.String(), "rtc.tcp_port → ports.ice_tcp") || strings.Contains(log.String(), longSecret) {
		t.Error("the log lacks the report, or contains the secret")
	}
}

func TestCheckGeneratedLiveKitFile(t *testing.T) {
	file := writeTemp(t, "livekit.yaml", "port: 7880\nkeys: {k: "+processSecret+"}\ningress: {whip_base_url: 'http:///w'}\nnovelty: 1\n")
	t.Setenv("MAILLE_DATA_DIR", t.TempDir())
	t.Setenv("MAILLE_ADVERTISE", "192.0.2.1")
	if _, err := run("config", "check", file); err == nil || !strings.Contains(err.Error(), "--disable-strict-config") {
		t.Errorf("strict: %v", err)
	}
	if out, err := run("config", "check", file, "--disable-strict-config"); err != nil || !strings.Contains(out, "has no host name") {
		t.Errorf("with the recommended flag: %s %v", out, err)
	}
}
