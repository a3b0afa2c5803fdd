package admin

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// scriptPrelude defines respond, which queues the node's responses, and text, which flattens elements.
const scriptPrelude = `
	globalThis.sessionStorage = { getItem: () => null };
	const respond = (...pages) => { globalThis.fetch = async () => ({ ok: true, json: async () => pages.shift() }); };
	const text = (e) => (Array.isArray(e) ? e.map(text).filter(Boolean).join("|") : e?.tag === "svg" ? "" : e?.tag ? text(e.children) : String(e || ""));
`

// A participant has one row however often they joined, the worst row comes first, and gaps of every page are named.
func TestMeetingTimeline(t *testing.T) {
	var got string
	runScript(t, scriptPrelude+`
		import { meetingView } from "./meeting.js";
		const session = (identity, node, verdict, more) => ({ identity, node, verdict, totals: { sampled_ms: "5000" }, ...more });
		respond(
			{ sessions: [session("ada", "paris", {}), session("bob", "paris", {})], next_page_token: "1", coverage: { unreachable: ["brest"] } },
			{ next_page_token: "2", coverage: { disabled: ["nice"] } },
			{ sessions: [session("bob", "lyon", { quality: "POOR", cause: "SPEAKER_UPLINK", culprit: "ada" }),
				session("cleo", "lyon", { cause: "UDP_BLOCKED", culprit: "cleo" }, { join_failure: "no ICE", totals: {} }), session("dan", "lyon", {}, { totals: {} })] });
		process.stdout.write(JSON.stringify(text((await meetingView({ room: "standup" })).body())));`, &got)
	for _, want := range []string{
		"history of brest cannot be read", "turned off on nice", "Participants|4|Poor or failed|2",
		"cleo|lyon|✕ Failed|UDP blocked|bob|paris, lyon|■ Poor|Speaker's uplink: ada|ada|paris|● Good|dan|lyon|○ Not rated",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %q", want, got)
		}
	}
}

// A chart draws neither an unknown value as zero, nor a line through a time without samples.
func TestChartGaps(t *testing.T) {
	var got []string
	runScript(t, `
		import { stepPath } from "./charts.js";
		import { scaleOf } from "./timeline.js";
		const samples = [[5, 20], [10, 100], [15], [20, 50], [50, 50]].map(([s, rtt_ms]) => ({ time_ms: String(s * 1000), duration_ms: 5000, rtt_ms }));
		process.stdout.write(JSON.stringify(["rtt_ms", "link_rtt_ms"].map((field) => stepPath(samples, (s) => s[field], scaleOf([{ end_ms: "50000" }]), 100))));`, &got)
	if diff := cmp.Diff([]string{"M0 80H10V0H20M30 50H40M90 50H100", ""}, got); diff != "" {
		t.Error(diff)
	}
}
