package main

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

const manual = "A node reads the configuration of LiveKit's server 1.2.3, and never sends `old`."

// files returns a directory from pairs of a name and a text, in which ´ stands for a backtick.
func files(pairs ...string) fstest.MapFS {
	dir := make(fstest.MapFS)
	for i := 0; i < len(pairs); i += 2 {
		dir[pairs[i]] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(pairs[i+1], "´", "`"))}
	}
	return dir
}

// checkouts returns modules whose settings are all known, except for the text that replaces the marker.
func checkouts(marker, text string) map[string]fs.FS {
	with := strings.NewReplacer("/*"+marker+"*/", text).Replace
	return map[string]fs.FS{
		serverModule: files(
			"pkg/config/config.go", with(`package config
				import ("time"; wire "github.com/livekit/shared/pkg/net")
				type Config struct {
					Port     int
					RTC      rtc ´yaml:"rtc,omitempty"´
					Keys     map[string]string ´yaml:"keys"´
					Room     *struct { Wait time.Duration ´yaml:"create_room_timeout"´; /*room*/ }
					Skipped  int ´yaml:"-"´
					internal int
				}
				type rtc struct { wire.Ports ´yaml:",inline"´; Servers []server ´yaml:"turn_servers"´ }
				type server struct { Host, Protocol string; /*entry*/ }`),
			"pkg/config/config_test.go", "not Go",
			"cmd/server/main.go", with("var baseFlags = []cli.Flag{\n{Name: \"dev\"}, {Name: \"turn-cert\"}, /*flag*/\n}\nvar app = App{Name: \"other\"}"),
			"version/version.go", `const Version = "1.2.3"`,
			"config-sample.yaml", "port: 7880",
		),
		organisation + "shared": files("pkg/net/ports.go", with(`package net
			type Ports struct { UDP Range ´yaml:"udp_port"´; /*shared*/ }
			type Range struct { First, Last int }
			func (*Range) UnmarshalYAML() {}`)),
		protocolModule:           files("webhook/consts.go", with("EventRoomStarted = \"room_started\"\nEventOld = \"old\"\n/*event*/")),
		organisation + "egress":  files("pkg/config/a.go", "package config; type ServiceConfig struct { Insecure bool }"),
		organisation + "sip":     files("pkg/config/a.go", with("package config; type Config struct { Redis struct{ DB int }; /*sip*/ }")),
		organisation + "ingress": files("pkg/config/a.go", "package config; type Config struct { Development bool }"),
	}
}

func TestLiveKit(t *testing.T) {
	for _, c := range []struct{ marker, text, want string }{
		{"none", "", ""},
		{"room", "Novel int", "LiveKit's server has the unknown key room.novel"},
		{"room", `Max []int ´yaml:"max_participants"´`, "LiveKit's server has the unknown key room.max_participants"},
		{"entry", `File string ´yaml:"novel_file"´`, "LiveKit's server has the unknown key rtc.turn_servers[].novel_file"},
		{"shared", "Novel map[string]struct{ On bool }", "LiveKit's server has the unknown key rtc.novel.*.on"},
		{"sip", "Insecure bool", "LiveKit's sip has the unknown key insecure"}, // only egress has it
		{"event", `EventNovel = "novel"`, "LiveKit has the webhook event novel; send it, or name it in docs/differences.md"},
		{"flag", `{Name:  "novel"}`, "LiveKit's server has the unknown flag --novel"},
	} {
		problems, err := checkLiveKit(checkouts(c.marker, c.text), manual)
		if got := strings.Join(problems, "\n"); err != nil || got != c.want {
			t.Errorf("%s: got %q, %v, want %q", c.text, got, err, c.want)
		}
	}
}

func TestNewVersion(t *testing.T) {
	problems, err := checkLiveKit(checkouts("none", ""), strings.Replace(manual, "1.2.3", "1.2.30", 1))
	if err != nil || len(problems) != 1 || !strings.Contains(problems[0], "server 1.2.3;") {
		t.Errorf("got %q, %v", problems, err)
	}
}

func TestMissingCheckoutIsAnError(t *testing.T) {
	for module := range checkouts("none", "") {
		modules := checkouts("none", "")
		delete(modules, module)
		if _, err := checkLiveKit(modules, manual); err == nil || !strings.Contains(err.Error(), module) {
			t.Errorf("without %s: %v", module, err)
		}
	}
	if _, err := checkMeetExamples(files("README.md", "")); err == nil {
		t.Error("a directory without examples passes for Meet")
	}
}

func TestMeetExamples(t *testing.T) {
	problems, err := checkMeetExamples(files(
		"a/livekit-server.yaml", "port: 7880",
		"a/livekit-egress-deployment.yaml", "apiVersion: apps/v1",
		"a/other.yaml", "novel: 1",
		"a/values.egress.yaml.gotmpl", "replicas: 1\negress:\n  {{- with .Keys }}\n  api_key: {{ $key }}\n  {{- end }}\nother: 1",
		"b/livekit-server.yaml", "limit: {novel: 0}",
		"c/livekit-values.yaml", "livekit:\n  turn: {secretName: a}\n\n  novel: 1\nother: 1",
		"d/guide.md", "  ´´´yaml title=\"livekit.yaml\"\n  rtc:\n    use_mdns: true\n  ´´´\n´´´yaml title=\"compose.yaml\"\nnovel: 1\n´´´",
		"e/livekit.yaml", "rtc: {force_tcp: true}",
	))
	var paths []string
	for _, p := range problems {
		path, _, _ := strings.Cut(p, ":")
		paths = append(paths, path)
	}
	want := []string{"b/livekit-server.yaml", "c/livekit-values.yaml", "d/guide.md/livekit.yaml", "e/livekit.yaml"}
	if diff := cmp.Diff(want, paths); err != nil || diff != "" {
		t.Errorf("%v, %q\n%s", err, problems, diff)
	}
}
