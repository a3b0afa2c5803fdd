package metrics

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"maille/mesh/view"
	"maille/node/ingress"
	"maille/node/limits/rejection"
	"maille/node/sip"
	"maille/node/sip/register"
	"maille/node/turn"
	"maille/node/webhook"
	"maille/relay"
)

var write = flag.Bool("write", false, "regenerate docs/metrics.md")

const repository = "../../../"

// TestReferencePage checks that docs/metrics.md matches the registry. The -write flag regenerates the page.
func TestReferencePage(t *testing.T) {
	const path = repository + "docs/metrics.md"
	want := referencePage(t)
	if *write {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("docs/metrics.md is stale; regenerate it with: go test ./node/telemetry/metrics -write\n%s", diff)
	}
}

// The page is generated from a scrape, so it would silently lack a metric that the test's sources do not populate.
func TestReferencePageIsComplete(t *testing.T) {
	page := referencePage(t)
	files, err := filepath.Glob(repository + "node/*/metrics.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("no feature has a metrics.go: %v", err)
	}
	// A name is passed to a scrape.Emitter, or starts with the namespace. The latter may be a prefix.
	const names = `(?:\br\.\w+\("|"` + namespace + `_)(\w+)"`
	for _, file := range append(files, "node/telemetry/metrics/collect.go") {
		for name := range namesIn(t, strings.TrimPrefix(filepath.ToSlash(file), repository), `(?s).*`, names) {
			want := "`" + namespace + "_" + name
			if !strings.HasSuffix(name, "_") {
				want += "`"
			}
			if !strings.Contains(page, want) {
				t.Errorf("%s: %s is missing from the page; populate it in func mesh or func featureCollectors", file, name)
			}
		}
	}
}

// referenceIntro and referenceEnd are the fixed parts of the page. A ´ stands for a backtick, which a raw string cannot contain.
const referenceIntro = `# Metrics reference

Every node serves Prometheus metrics at ´/metrics´ on its ´admin´ address, which is ´127.0.0.1:6789´ by default. [Install](mesh.md) shows
how to scrape them, and [Alerts](operate.md#alerts) explains what to do when one of the supplied alert rules fires.

No label identifies a room, a participant, a track or an IP address, so the number of series does not grow with traffic. A series
may be absent until its first event. The standard ´go_*´ and ´process_*´ metrics of the Prometheus Go client are also exported.
`

const referenceEnd = `
This page is generated from ´node/telemetry/metrics´. To update it, run ´go test ./node/telemetry/metrics -write´.
`

// sections groups the metrics by name prefix, excluding the namespace.
var sections = []struct {
	title, note string
	prefixes    []string
}{
	{"Node", "", []string{
		"target_", "load_", "utilisation_", "media_shard_", "media_loops", "overload_",
		"packet_wait_", "shed_", "encoders", "panics_", "clock_", "node_",
	}},
	{"Rooms and signalling", "", []string{"rooms_", "participants_", "tracks_", "subscriptions_", "signal_", "placement_"}},
	{"Clients and media", "[Limits](limits.md) lists what a node rejects.", []string{"client_", "packets_", "session_"}},
	{"Usage by label", "They exist only while [labels](usage.md) are configured, and leave out phone calls.", []string{"usage_"}},
	{"Links between nodes", "´peer´ is the name of the other node. Once a node has seen more than 32 nodes, it merges the series of each region's peers under ´REGION/*´, until it restarts: durations and ratios are the highest of the region, and the others its sum. A link that is down keeps its own ´maille_link_up´, and ´maille status --all´ shows every link.", []string{"link_", "cut_off"}},
	{"Raft and gossip", "", []string{"raft_", "gossip_"}},
	{"Store", "[Store quotas](limits.md#store-quotas) lists the values of ´table´.", []string{"store_"}},
	{"Server API", "", []string{"api_"}},
	{"Webhooks", "", []string{"webhooks_"}},
	{"Recording", "", []string{"record_", "copies_"}},
	{"Ingress", "", []string{"ingress_"}},
	{"Meeting service", "", []string{"meeting_"}},
	{"Subtitles", "Only nodes with a speech server export these metrics.", []string{"transcribe_"}},
	{"SIP", "Only nodes that handle phone calls export these metrics.", []string{"phone_"}},
	{"HTTPS", "Only nodes with ´https.domain´ export these metrics.", []string{"https_"}},
	{"TURN", "Only nodes with a TURN server export these metrics.", []string{"turn_"}},
	{"Cutover", "Only nodes with [´cutover.url´](cutover.md) export these metrics.", []string{"cutover_"}},
	{"Audit log and traces", "The trace metric is exported only if a collector is configured.", []string{"audit_", "trace_"}},
}

// openLabels are the labels whose values the page does not list.
var openLabels = []string{"peer", "table", "node", "region", "service_version", "domain", "trunk"}

func referencePage(t *testing.T) string {
	t.Helper()
	families, err := start(everyLabelValue(t)).registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	rows := make(map[string]string) // by metric name
	for _, f := range families {
		if strings.HasPrefix(f.GetName(), "go_") || strings.HasPrefix(f.GetName(), "process_") {
			continue
		}
		labels := make(map[string][]string)
		for _, m := range f.Metric {
			for _, l := range m.Label {
				labels[l.GetName()] = append(labels[l.GetName()], l.GetValue())
			}
		}
		help := snakeCase.ReplaceAllString(f.GetHelp(), "`$0`")
		var bounds []string
		for _, b := range f.Metric[0].GetHistogram().GetBucket() {
			bounds = append(bounds, strconv.FormatFloat(b.GetUpperBound(), 'f', -1, 64))
		}
		if bounds != nil {
			help += " Buckets: " + strings.Join(bounds, ", ") + "."
		}
		rows[f.GetName()] = fmt.Sprintf("| `%s` | %s | %s | %s |\n", f.GetName(), strings.ToLower(f.GetType().String()), labelsCell(labels), help)
	}

	var b strings.Builder
	b.WriteString(referenceIntro)
	for _, s := range sections {
		fmt.Fprintf(&b, "\n## %s\n\n", s.title)
		if s.note != "" {
			b.WriteString(s.note + "\n\n")
		}
		b.WriteString("| Metric | Type | Labels | Description |\n|---|---|---|---|\n")
		for _, prefix := range s.prefixes {
			for _, name := range slices.Sorted(maps.Keys(rows)) {
				if strings.HasPrefix(strings.TrimPrefix(name, namespace+"_"), prefix) {
					b.WriteString(rows[name])
					delete(rows, name)
				}
			}
		}
	}
	for name := range rows {
		t.Errorf("%s is in none of the sections", name)
	}
	b.WriteString(referenceEnd)
	return strings.ReplaceAll(b.String(), "´", "`")
}

var snakeCase = regexp.MustCompile(`\b[a-z]+(_[a-z]+)+\b`)

func labelsCell(labels map[string][]string) string {
	var cells []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		cell := "`" + name + "`"
		if !slices.Contains(openLabels, name) {
			cell += " (" + strings.Join(slices.Compact(slices.Sorted(slices.Values(labels[name]))), ", ") + ")"
		}
		cells = append(cells, cell)
	}
	return strings.Join(cells, ", ")
}

// everyLabelValue returns sources that report every possible value of each enumerated label. The values come from the
// packages that count them: from a package's API if that works without a running node, and otherwise from its source
// code.
func everyLabelValue(t *testing.T) sample {
	t.Helper()
	const gather = "node/telemetry/gather.go"
	linkDrops := namesIn(t, gather, `st\.Drops\[.*`, quotedName)
	maps.Copy(linkDrops, namesIn(t, "relay/link/stats.go", `st\.Drops\[.*`, quotedName))
	for d := range relay.NumDrops {
		linkDrops[d.String()] = 1
	}
	dataDrops := namesIn(t, gather, `(?s)func dataFlows.*?\n}`, quotedName)
	maps.Copy(dataDrops, namesIn(t, "node/room/data/data.go", `(?s)\) Drops\(\).*?\n}`, quotedName))

	s := mesh(2)
	totals := s.Totals()
	for key, counts := range totals {
		switch key.Where {
		case LinkSession:
			counts.Drops = linkDrops
		case LinkIn, LinkOut: // a link's drops are counted for the whole session
			counts.Drops = nil
		}
		totals[key] = counts
	}
	totals[Key{Where: Data}] = Counts{Drops: dataDrops}

	gossip := Gossip{Members: make(map[string]int), Refused: namesIn(t, gather, `(?s)out\.Refused = .*?}`, quotedName)}
	for state := view.State(0); state.String() != "unknown"; state++ {
		gossip.Members[state.String()] = 1
	}
	relayed := new(turn.Server).Stats()
	relayed.CertificateExpiry = s.turn.CertificateExpiry
	relayed.Allocations = map[string]int{turn.UDP: 1, turn.TCP: 1, turn.TLS: 1}

	s.Totals, s.Gossip, s.turn = returning(totals), returning(gossip), relayed
	phone := new(sip.Service).Stats()
	phone.Lines["line"] = register.Status{}
	s.Guards, s.phone = new(rejection.Counts).Snapshot, phone
	s.ingress = new(ingress.Service).Stats()
	s.Refused = returning(namesIn(t, "relay/link/handshake.go", `refusal = .*`, quotedName))
	clientUnsent := namesIn(t, "relay/udp/unsent.go", `(?s)var unsentNames.*?}`, quotedName)
	clientUnsent["tcp_backlog"] = 1
	s.ClientUnsent = returning(clientUnsent)
	s.Unsent = returning(namesIn(t, "relay/udp/unsent.go", `(?s)var unsentNames.*?}`, quotedName))
	s.Traces = returning(namesIn(t, "node/telemetry/traces/export/queue.go", `return map\[string\]uint64.*`, quotedName))
	s.webhooks = webhook.Stats{Dropped: namesIn(t, "node/webhook/stats.go", `(?s)const \(.*?\n\)`, quotedName)}
	return s
}

func returning[T any](v T) func() T { return func() T { return v } }

const quotedName = `"(\w+)"`

// namesIn finds the passages of a source file that match the passage pattern. Within those passages, it counts the
// strings captured by the first group of the name pattern.
func namesIn(t *testing.T, file, passage, name string) map[string]uint64 {
	t.Helper()
	text, err := os.ReadFile(repository + file)
	if err != nil {
		t.Fatal(err)
	}
	passages := strings.Join(regexp.MustCompile(passage).FindAllString(string(text), -1), "\n")
	out := make(map[string]uint64)
	for _, m := range regexp.MustCompile(name).FindAllStringSubmatch(passages, -1) {
		out[m[1]]++
	}
	if len(out) == 0 {
		t.Fatalf("%s has no names in a passage that matches %s; update the pattern", file, passage)
	}
	return out
}
