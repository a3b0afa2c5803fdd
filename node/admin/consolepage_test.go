package admin

import (
	"encoding/json"
	"os/exec"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protojson"

	"maille/node/admin/admintest"
	adminpb "maille/proto/admin"
)

// runScript runs a JavaScript module under Node.js in the page directory and decodes its JSON output.
func runScript(t *testing.T, script string, output any) {
	t.Helper()
	path, err := exec.LookPath("node")
	if err != nil {
		t.Skip("node is not installed")
	}
	cmd := exec.Command(path, "--input-type=module", "-e", script)
	cmd.Dir = "page"
	out, err := cmd.Output()
	if e, failed := err.(*exec.ExitError); failed {
		t.Fatalf("%v\n%s", err, e.Stderr)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(out, output); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
}

func TestNumberFormatting(t *testing.T) {
	var got []string
	runScript(t, `
		import * as t from "./text.js";
		process.stdout.write(JSON.stringify([t.milliseconds(undefined), t.milliseconds(9.04), t.milliseconds(120.4), t.percent(0), t.percent(0.0123), t.percent(0.5),
			t.rate(null), t.rate(0), t.rate(2.44e6), t.rate(24e6), t.bytes("801000000"), t.bytes("1200"), t.bytes(7), t.duration(5000), t.duration("4000000"), t.duration(1e8), t.count(1, "node"), t.count("2", "node")]));`, &got)
	want := []string{
		"–", "9.0 ms", "120 ms", "0 %", "1.2 %", "50 %", "–", "0.0 Mbit/s", "2.4 Mbit/s", "24 Mbit/s", "801 MB", "1.2 kB", "7 B",
		"5 s", "1 h 6 min", "1 d 3 h", "1 node", "2 nodes",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// Both ends measure a link, and the page shows the worse value. Bitrates appear from the second status response
// onwards.
func TestMeshLinks(t *testing.T) {
	var got []string
	runScript(t, `
		import { health, links, total } from "./mesh.js";
		const answer = (at, sent, loss) => ({ at_ms: String(at),
			links: [{ node: "paris", peer: "lyon", up: true, rtt_ms: 9, bytes_out: String(sent) }, { node: "paris", peer: "brest", up: true, bytes_out: "5" }, { node: "paris", peer: "nice", up: true, loss }],
			other_links: [{ node: "lyon", peer: "paris", up: true, rtt_ms: 11, bytes_out: "0" }, { node: "brest", peer: "paris" }] });
		const told = (l) => [l.a, l.b, l.rtt, total(l), health(l)].join(" ");
		process.stdout.write(JSON.stringify([...links(answer(1000, 0, 0), null).map(told), ...links(answer(3000, 250000, 0.2), answer(1000, 0, 0)).map(told)]));`, &got)
	want := []string{"brest paris 0  down", "lyon paris 11  good", "nice paris 0  good", "brest paris 0 0 down", "lyon paris 11 1000000 good", "nice paris 0 0 poor"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// A track's route is drawn starting from its publisher's node, even if that node does not respond.
func TestTrackRoutes(t *testing.T) {
	var got []string
	runScript(t, `
		import { crossings, trees } from "./travel.js";
		const track = (node, upstream, ...crossings) => ({ node, tracks: [{ sid: "TR_1", identity: "ann", kind: "video", origin: "paris", upstream, subscribers: 1, crossings }] });
		const out = (peer, layers) => ({ peer, direction: "out", layers }), into = (peer, layers) => ({ peer, direction: "in", layers });
		const paris = track("paris", "", out("lyon", "0,1")), lyon = track("lyon", "paris", into("paris", "0,1"), out("lyon-2", "0"));
		const second = track("lyon-2", "lyon", into("lyon", "0")), idle = track("nice", "");
		const ways = (nodes) => trees({ nodes }).map(({ next }) => { const text = (n) => n.node + "[" + n.layers + "](" + n.next.map(text) + ")"; return next.map(text).join(); }).join();
		process.stdout.write(JSON.stringify([ways([lyon, second, idle, paris]), ways([second, lyon]), ways([track("a", "b"), track("b", "a")]),
			...crossings({ nodes: [paris, lyon, second] }).map((c) => c.from + " " + c.to + " " + c.video), String(crossings(null).length)]));`, &got)
	want := []string{"paris[](lyon[0,1](lyon-2[0]()))", "lyon[0,1](lyon-2[0]())", "", "paris lyon 1", "lyon lyon-2 1", "0"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// A large cluster is drawn as one row for each region, and lists only the nodes that need attention, worst first.
func TestRegions(t *testing.T) {
	nodes, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(&adminpb.StatusResponse{Nodes: admintest.Disrupt(admintest.Cluster(100, 0)).Nodes})
	if err != nil {
		t.Fatal(err)
	}
	var got struct{ Rows, Attention []string }
	runScript(t, `
		import { needAttention, regionTable } from "./regions.js";
		const { nodes } = `+string(nodes)+`;
		const text = (e) => (e?.tag ? e.children.flat(Infinity).map(text).join(e.tag === "tr" ? "|" : "") : e ?? "");
		process.stdout.write(JSON.stringify({ Rows: regionTable(nodes, null).children[1].children.flat().map(text), Attention: needAttention(nodes).map((n) => n.name) }));`, &got)
	if len(got.Rows) != 18 || got.Rows[7] != "lille|■ 0 of 6|–|–|–" || got.Rows[13] != "nice|5 of 5|1995|93 %|4745" {
		t.Errorf("%q", got.Rows)
	}
	if diff := cmp.Diff([]string{"lille-1", "lille-2", "lille-3", "lille-4", "lille-5", "lille-6", "nice-1"}, got.Attention); diff != "" {
		t.Error(diff)
	}
}
