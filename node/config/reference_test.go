package config

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestReferencePage checks that docs/config.md matches the fields table. The -write flag regenerates the page.
func TestReferencePage(t *testing.T) {
	const path = "../../docs/config.md"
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
		t.Errorf("docs/config.md is stale; regenerate it with: make docs\n%s", diff)
	}
}

// referenceIntro and referenceEnd are the fixed parts of the page. A ´ stands for a backtick, which a raw string cannot contain.
const referenceIntro = `# Configuration reference

This page lists every setting of a node. ´maille config sample´ prints the same settings as a commented YAML file, and
´maille config check FILE´ validates a file.

## Sources and precedence

A node reads its settings from four sources. Each overrides the ones before it:

1. The defaults.
2. The YAML file passed with ´-c´, which can also be [LiveKit's](migrate.md).
   A key such as ´ports.signal´ is written as ´signal´ in the ´ports´ section. In maille's own format, unknown keys, YAML anchors
   and aliases are rejected, and relative paths are resolved against the directory of the file, unless they only exist relative to the
   working directory. A node also refuses a file in which a setting would be ignored, such as one in a second YAML document, one
   that is set twice, or an unquoted value that starts with ´#´.
3. Environment variables. A variable is ´MAILLE_´ and the key in upper case, with underscores for dots:
   ´MAILLE_PORTS_ICE_TCP´ sets ´ports.ice_tcp´. Lists of strings are comma-separated.
   Maps and lists of maps are inline YAML, as in
   ´MAILLE_KEYS="{APIq8mD2: SECRET}"´. An empty variable counts as unset, and an unknown ´MAILLE_*´ variable is an error.
4. Flags. A flag is named after its key, with dashes for dots and underscores: ´--ports-ice-tcp´ sets ´ports.ice_tcp´. Settings marked
   *secret* have no flag (except LiveKit's ´--keys´), because process arguments are visible to every user of a machine.

## Changes without a restart

After an edit, run ´systemctl reload maille´ or ´maille node reload´ on each node, or send it SIGHUP. An invalid file changes nothing.
´maille status´ reports a rejected file, changed settings that need a [restart](operate.md#upgrade), and shared settings that differ
between nodes. A reload applies these settings:

RELOADABLE

Open rooms keep their room settings and their limits on subscriptions and data blobs. Removing a webhook URL discards its pending events.
These settings also change in other ways:

| Key | How it changes |
|---|---|
`

const referenceEnd = `
## Other environment variables

| Variable | Purpose |
|---|---|
| ´` + FileEnv + `´ | The file for ´maille serve´ without ´-c´. |
| ´LIVEKIT_*´ | The variables of LiveKit's server. See [Migrate from LiveKit](migrate.md#switch-a-container). |
| ´` + JoinEnv + `´ | The join token for ´maille node join´. See [Add nodes](mesh.md#add-nodes). |
| ´` + AdminTokenEnv + `´ | The token that commands send to the admin port. Nodes ignore it. See [Admin access](operate.md#admin-access). |
| ´` + benchSecretEnv + `´ | The secret that load agents of ´maille bench´ share. Nodes ignore it. See [Load testing](load.md). |
| ´OTEL_EXPORTER_OTLP_*´, ´OTEL_TRACES_*´, ´OTEL_SDK_DISABLED´ | The standard OpenTelemetry variables for trace export. See [Trace slow joins](operate.md#trace-slow-joins). |
| ´AWS_*´ | Credentials and region for ´record.s3´. See [Default storage](recording.md#default-storage). |
| ´NOTIFY_SOCKET´ | Set by systemd. The node reports readiness and shutdown progress to it. |

This page is generated from the tables in ´node/config´. To update it, run ´make docs´.
`

// liveSettings lists the settings that can change without a restart.
var liveSettings = []struct {
	keys []string
	how  string
}{
	{
		[]string{"certs_dir", "https.cert", "https.key", "turn.cert", "turn.key", "sip.cert", "sip.key"},
		"The node reloads these files when they change. Changing a path requires a restart.",
	},
	{[]string{"keys"}, "`maille keys add` and `maille keys withdraw KEY` change the API keys on all nodes, and take precedence over the file."},
	{[]string{"gossip_keys"}, "`maille keys rotate gossip` replaces the key on all nodes, and takes precedence over the file."},
	{[]string{"sip.trunks"}, "The server API can add trunks in addition to those in the file."},
	{[]string{"log_level"}, "`maille node log-level LEVEL` overrides it until the next restart or reload."},
}

var sectionTitles = map[string]string{
	"": "General", "ports": "Ports", "turn": "TURN", "room": "Rooms",
	"webhook": "Webhooks", "audit": "Audit log", "history": "Session history", "usage": "Usage labels", "record": "Recording", "sip": "SIP",
	"destinations": "Destinations", "capacity": "Capacity",
	"https": "HTTPS", "audio": "Active speakers", "limit": "Limits", "ingress": "Ingress",
	"transcribe": "Subtitles", "cutover": "Cutover",
	"meetings": "Meeting service", "meetings.oidc": "Sign-in",
}

func referencePage(t *testing.T) string {
	t.Helper()
	var b strings.Builder
	b.WriteString(strings.Replace(referenceIntro, "RELOADABLE", strings.ReplaceAll("`"+strings.Join(reloadableKeys, "`, `")+"`", ".`", ".*`"), 1))
	for _, s := range liveSettings {
		for _, key := range s.keys {
			if _, ok := field(key); !ok {
				t.Fatalf("liveSettings contains the unknown key %s", key)
			}
		}
		fmt.Fprintf(&b, "| `%s` | %s |\n", strings.Join(s.keys, "`, `"), s.how)
	}
	var order []string
	bySection := make(map[string][]Field)
	for _, f := range fields {
		section := f.Key[:max(strings.IndexByte(f.Key, '.'), 0)]
		if !slices.Contains(order, section) {
			order = append(order, section)
		}
		bySection[section] = append(bySection[section], f)
	}
	for _, section := range order {
		writeSection(t, &b, section, bySection[section])
	}
	b.WriteString(referenceEnd)
	return strings.ReplaceAll(b.String(), "´", "`")
}

// writeSection writes the table of one section, followed by the examples that are too long for a table cell.
func writeSection(t *testing.T, b *strings.Builder, section string, settings []Field) {
	t.Helper()
	if sectionTitles[section] == "" {
		t.Fatalf("section %s is missing from sectionTitles", section)
	}
	fmt.Fprintf(b, "\n## %s\n\n", sectionTitles[section])
	if section != "" {
		fmt.Fprintf(b, "%s\n\n", markdown(sections[section]))
	}
	b.WriteString("| Key | Type | Default | Description |\n|---|---|---|---|\n")
	var examples []string
	for _, f := range settings {
		value, doc := defaultCell(f), markdown(f.Doc)
		switch {
		case f.Key == "gossip_keys": // its example is a shell command, not YAML
			doc += " Generate one with `" + strings.ReplaceAll(f.Example[strings.Index(f.Example, "head"):], "|", `\|`) + "`."
		case strings.Contains(f.Example, "\n"):
			examples = append(examples, f.Example)
		case !strings.HasPrefix(value, "`"):
			doc += " Example: `" + f.Example + "`."
		}
		fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", f.Key, typeCell(t, f), value, doc)
	}
	if len(examples) == 0 {
		return
	}
	text := strings.Join(examples, "\n")
	if section != "" {
		text = section + ":\n  " + strings.ReplaceAll(text, "\n", "\n  ")
	}
	fmt.Fprintf(b, "\nExample:\n\n```yaml\n%s\n```\n", text)
}

var (
	snakeCase = regexp.MustCompile(`\b([a-z]+\.)*[a-z]+(_[a-z]+)+\b`)
	pagePath  = regexp.MustCompile(`docs/(\w+)\.md`)
)

// markdown converts a plain-text description to one line of Markdown.
func markdown(doc string) string {
	doc = strings.NewReplacer("\n", " ", "*", "`*`").Replace(doc)
	return pagePath.ReplaceAllString(snakeCase.ReplaceAllString(doc, "`$0`"), "[$1]($1.md)")
}

func typeCell(t *testing.T, f Field) string {
	t.Helper()
	var name string
	switch p := f.ptr(new(Config)).(type) {
	case *string:
		name = "string"
	case *int, *uint32:
		name = "integer"
	case *bool, *OnByDefault:
		name = "boolean"
	case *[]string, *Keyring, *Prefixes:
		name = "list of strings"
	case *map[string]string:
		name = "map of strings"
	case *Networks, *RoomRegions, *ValuePatterns:
		name = "map of lists"
	case *RoomPresets:
		name = "map of maps"
	case *ICEServers, *SIPTrunks, *Scopes:
		name = "list of maps"
	default:
		t.Fatalf("%s: no name for type %T", f.Key, p)
	}
	if f.Secret {
		name += ", *secret*"
	}
	return name
}

var (
	// builtInDefault captures the value that a description gives for the zero value. bench/lint compares the numbers
	// with the constants that the node uses.
	builtInDefault = regexp.MustCompile(`\b(?:0\smeans\s(\d+)(?:,\sthe\smaximum)?|Empty\smeans\s"(.+)")\.$`)
	mentionsZero   = regexp.MustCompile(`\s0[,\s]`)
)

// A default of 0 can mean off, unlimited, derived or a built-in value.
func TestZeroDefaultsAreExplained(t *testing.T) {
	for _, f := range fields {
		if defaultCell(f) == "`0`" && !mentionsZero.MatchString(f.Doc) {
			t.Errorf("%s defaults to 0, and its description must say what that means", f.Key)
		}
	}
}

// defaultCell returns the value that is in effect if a setting is omitted.
func defaultCell(f Field) string {
	if m := builtInDefault.FindStringSubmatch(f.Doc); m != nil {
		return "`" + m[1] + m[2] + "`"
	}
	d := Default()
	if value := defaultText(f.ptr(&d)); value != "" {
		return "`" + value + "`"
	}
	if strings.Contains("\n"+d.Validate().Error(), "\n"+f.Key+" is not set") {
		switch f.Key {
		case "keys":
			return "required"
		case "gossip_keys":
			return "required in a mesh"
		}
		return "see description" // package standalone fills these in for some nodes
	}
	return "empty"
}
