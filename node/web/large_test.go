package web

import "testing"

// check runs JavaScript assertions. The script can use a roster of 150, in which "me" is followed by p1 to p149, whose
// cameras (c1...) are on and whose microphones (m1...) are muted.
func check(t *testing.T, script string) {
	t.Helper()
	node(t, `
		import { deepStrictEqual as equal, ok } from "node:assert";
		import { Roster, pictures } from "./client/roster.js";
		const info = (n, { open = false, camera = true, ...more } = {}) => ({
			identity: n ? "p" + n : "me", sid: "PA_" + n, version: 1, attributes: {},
			permission: { canPublish: true, canPublishSources: [] },
			tracks: [{ sid: "c" + n, type: 1, source: 1, muted: !camera }, { sid: "m" + n, type: 0, source: 2, muted: !open }], ...more,
		});
		const roster = new Roster();
		roster.reset(info(0), Array.from({ length: 149 }, (_, i) => info(i + 1)));
		const change = (n, more) => roster.update([info(n, more)]);
		`+script+`
		process.stdout.write("null");`, nil, new(any))
}

func TestTilesFitTheGrid(t *testing.T) {
	check(t, `
		import { arrange, GAP } from "./state/layout/stage.js";
		equal([[1350, 600], [2500, 1300], [374, 540]].map(([w, h]) => arrange(150, w, h, false).seats), [12, 16, 6]);
		equal([[1350, 600], [374, 540]].map(([w, h]) => arrange(150, w, h, true).side), [true, false]);
		for (let width = 304; width < 2600; width += 97) for (let height = 120; height < 1400; height += 61) {
			for (const count of [1, 2, 3, 7, 150]) for (const staged of [false, true]) {
				const { seats, side, tile, big } = arrange(count, width, height, staged);
				const w = width - (side ? big.width + GAP : 0), h = height - (staged && !side ? big.height + GAP : 0);
				const room = Math.floor((w + GAP) / (tile.width + GAP)) * Math.floor((h + GAP) / (tile.height + GAP));
				ok(seats >= 2 && room >= Math.min(seats, count - staged), JSON.stringify({ width, height, count, staged, seats, room }));
			}
		}`)
}

func TestSeating(t *testing.T) {
	check(t, `
		import { Seating } from "./state/layout/seating.js";
		const seating = new Seating();
		const all = () => new Map(roster.list().flatMap((person) => pictures(person).map((p) => [p.key, { ...p, person, mine: p.key === "me" }])));
		let now = 0;
		const page = (stage = "") => seating.update(all(), stage ? [stage] : [], 4, now += 100).join(" ");
		const speak = (n) => roster.speakers(roster.list().map(({ sid }) => ({ sid, level: 1, active: sid === "PA_" + n })));
		equal(page(), "me p1 p2 p3");

		// Each speaker replaces one tile: that of the participant who has been silent longest.
		for (const [n, want] of [[149, "me p149 p2 p3"], [2, "me p149 p2 p3"], [70, "me p149 p2 p70"], [80, "me p80 p2 p70"]]) {
			speak(n);
			equal([page(), page()], [want, want]);
		}

		// Raised hands and open microphones come after recent speakers, and cameras before initials.
		speak();
		change(90, { camera: false, attributes: { handRaisedAt: "2026-01-01T10:00:00Z" } });
		change(91, { open: true });
		change(92, { open: true, camera: false });
		equal(page(), "me p80 p2 p70");
		now += 30000;
		equal(page(), "me p90 p91 p70");

		// Later pages do not change when their participants speak, and every participant is on exactly one page.
		const seen = page().split(" ");
		speak(5);
		for (seating.turn(1); seating.page; seating.turn(1)) seen.push(...page().split(" "));
		equal(seen.sort(), [...roster.people.keys()].sort());
		equal(page("p100"), "p100 me p90 p91 p5");

		seating.turn(-1);
		roster.reset(info(0), [info(1)]);
		equal([page(), seating.page, seating.pages], ["me p1", 0, 1]);`)
}

func TestSubscriptions(t *testing.T) {
	check(t, `
		import { Subscriptions } from "./client/subscriptions.js";
		import { decodeRequest, encodeRequest } from "./client/messages.js";
		const show = (requests) => requests.map((r) => decodeRequest(encodeRequest(r))).map(({ subscription: s, trackSetting: t, sharedAudio }) =>
			sharedAudio?.enabled ? "shared" : s ? (s.subscribe ? "+" : "-") + s.trackSids : t.trackSids + (t.priority ? "!" : "") + (t.disabled ? "paused" : t.width || "")).join(" ");
		const subscriptions = new Subscriptions(), hear = () => show(subscriptions.hear(roster.remoteTracks()));
		const watch = (width, ...sids) => show(subscriptions.watch(new Map(sids.map((sid) => [sid, { width, height: width }]))));

		change(0, { open: true });
		change(7, { open: true });
		equal([hear(), hear()], ["m7! +m7", ""]);
		change(150, { open: true });
		equal(hear(), "+m150");

		equal([watch(320, "c1", "c2"), watch(320, "c1", "c2")], ["c1,c2!320 +c1,c2", ""]);
		equal(watch(320, "c1", "c9"), "-c2 c9!320 +c9");
		equal(watch(0, "c1", "c9"), "c1,c9!paused");
		equal(subscriptions.state, { trackSids: ["m7", "m150", "c1", "c9"], subscribe: true });
		const resumed = () => show(subscriptions.resumed(roster.remoteTracks().filter(({ sid }) => /^(c1|c2|m3|m7|m150)$/.test(sid))));
		equal(resumed(), "-c2,m3 c1,c9!paused");

		// The microphones of the last 16 speakers stay subscribed.
		for (let n = 40; n > 20; n--) {
			change(n, { open: true });
			equal(hear(), "m" + n + "! +m" + n);
			change(n);
			equal(hear(), n > 24 ? "" : "-m" + (n + 16));
		}

		// A small meeting needs no negotiation to unmute.
		roster.reset(info(0), [info(1), info(2)]);
		equal(hear(), "+m1,m2");

		// A node that offers shared audio takes over in a large meeting. An earlier release cannot.
		subscriptions.connected({ sharedAudio: true });
		equal(hear(), "");
		for (let n = 3; n < 20; n++) change(n, { open: n === 7 });
		equal([hear(), hear(), resumed()], ["shared", "", "-c2 c1,c9!paused"]);
		ok(subscriptions.shared);
		subscriptions.connected({ sharedAudio: false });
		equal(hear(), "+m7");`)
}

func TestParticipantSearch(t *testing.T) {
	check(t, `
		import { search } from "./participants.js";
		import { marks } from "./names.js";
		const find = (query) => search(roster.list(), "me", query).slice(0, 5).map((p) => (p.shortName + " " + marks(p)).trim());
		change(20, { name: "Zoé Noël (guest)", attributes: { "maille.role": "cohost", "maille.guest": "true", "maille.name": "Zoé Noël" } });
		change(30, { kind: 3, attributes: { handRaisedAt: "2026-01-01T10:00:00Z" } });
		change(40, { permission: { canUpdateMetadata: true }, attributes: { "maille.role": "host", "maille.guest": "true", "maille.name": "Mayor" } });
		equal(find(""), ["me", "p30 Phone", "Zoé Noël Co-host · Guest", "p1", "p2"]);
		for (const query of [" NOEL zoe", "guest", "host"]) equal(find(query), ["Zoé Noël Co-host · Guest"]);
		equal([find("p40"), find("mayor"), find(".*")], [["p40"], [], []]);`)
}
