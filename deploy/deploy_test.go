// Package deploy_test checks that the files in this directory, and their documentation, match the program's settings,
// ports and alerts.
package deploy_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"maille/node/config"
)

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// find returns the first capture group of every match, sorted and deduplicated.
func find(pattern, text string) (out []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		out = append(out, m[1])
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Every alert has a runbook entry, and every runbook entry has an alert.
func TestRunbook(t *testing.T) {
	alerts := find(`(?m)^ *- alert: (\w+)$`, read(t, "alerts.yaml"))
	entries := find(`(?m)^### (\w+)$`, read(t, "../docs/alerts.md"))
	if len(alerts) == 0 || !slices.Equal(alerts, entries) {
		t.Errorf("alerts:  %s\nentries: %s", alerts, entries)
	}
}

// The Dockerfile and docs/mesh.md list exactly the ports that a node opens. The page adds the optional ones.
func TestPorts(t *testing.T) {
	p := config.Default().Ports
	var want []string
	for port, protocols := range map[int]string{
		p.Signal: "tcp", p.MediaTCP: "tcp", p.MediaUDP: "udp", p.Link: "udp", p.Cluster: "tcp", p.Gossip: "tcp udp",
	} {
		for protocol := range strings.SplitSeq(protocols, " ") {
			want = append(want, fmt.Sprintf("%d/%s", port, protocol))
		}
	}
	slices.Sort(want)
	_, exposed, _ := strings.Cut(read(t, "Dockerfile"), "\nEXPOSE ")
	exposed, _, _ = strings.Cut(exposed, "\n")
	if got := strings.Fields(exposed); !slices.Equal(got, want) {
		t.Errorf("the image exposes %s, not %s", got, want)
	}
	_, admin, _ := strings.Cut(config.Default().Admin, ":")
	want = append(want, admin+"/tcp")
	optional := map[string]string{"https.port": "tcp", "ingress.rtmp_port": "tcp", "ingress.srt_port": "udp"}
	for _, f := range config.Fields() {
		if protocol, ok := optional[f.Key]; ok {
			want = append(want, f.Example+"/"+protocol)
		}
	}
	slices.Sort(want)
	_, table, _ := strings.Cut(read(t, "../docs/mesh.md"), "\n## Ports")
	table, _, _ = strings.Cut(table, "\n## ")
	if got := find(`\b(\d+/(?:tcp|udp))\b`, table); !slices.Equal(got, want) {
		t.Errorf("the page opens %s, not %s", got, want)
	}
	for _, file := range []string{"proxy/Caddyfile", "proxy/nginx.conf"} {
		if got := find(`10\.1\.0\.\d+:(\d+)`, read(t, file)); !slices.Equal(got, []string{fmt.Sprint(p.Signal)}) {
			t.Errorf("%s goes to ports %s, not %d", file, got, p.Signal)
		}
	}
}

// notSettings are the names in the operator docs that only look like settings.
var notSettings = []string{
	"queue_full", "raft.db", "node.yaml", "mesh.yaml", "livekit.yaml", "maille.regions",
	"admin_call", "admin_call_refused", "api_call_refused", "join_refused",
	"no_audio", "process_max_fds", "process_open_fds", // metrics
	"autoscaling.enabled", "zones.spread", // values of the chart
}

// Every setting mentioned in the operator docs exists and is written with its section prefix.
func TestSettings(t *testing.T) {
	keys := make(map[string]bool)
	for _, f := range config.Fields() {
		keys[f.Key] = true
	}
	var page string
	for _, name := range []string{"mesh", "operate", "alerts", "regions"} {
		page += read(t, "../docs/"+name+".md")
	}
	for _, name := range find("`([a-z_]+\\.[a-z_]+|[a-z]+_[a-z_]+)(?:: [^`]+)?`", page) {
		if _, err := os.Stat(name); err != nil && !keys[name] && !slices.Contains(notSettings, name) &&
			!strings.HasPrefix(name, "config.") && !strings.HasPrefix(name, "maille_") && name != "sysctl.conf" {
			t.Errorf("no setting %s", name)
		}
	}
	_, sample, _ := strings.Cut(page, "> paris-1/node.yaml <<END\n")
	sample, _, _ = strings.Cut(sample, "END")
	inFile := find(`(?m)^([a-z_.]+):`, sample)
	if len(inFile) == 0 {
		t.Error("no settings of a node")
	}
	for _, key := range inFile {
		if !keys[key] {
			t.Errorf("no setting %s", key)
		}
	}
}

// The unit file passes systemd-analyze verify.
func TestService(t *testing.T) {
	unit := read(t, "maille.service")
	cfg := config.Default()
	for _, path := range []string{cfg.DataDir, cfg.CertsDir} {
		name := strings.TrimPrefix(path, "/var/lib/")
		if !strings.Contains(unit, "StateDirectory="+name+"\n") && !strings.HasPrefix(path, "/etc/maille/") {
			t.Errorf("the node may not use %s", path)
		}
	}
	verify, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("systemd-analyze is not installed")
	}
	// Substitute another binary, because maille is not installed here.
	file := filepath.Join(t.TempDir(), "maille.service")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(unit, "/usr/bin/maille", "/bin/true")), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(verify, "verify", "--man=no", file).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}
