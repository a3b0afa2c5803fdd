package web

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A node disconnects the page, and the first attempts to rejoin fail. The page keeps retrying until a node accepts it,
// and does not try to resume a session that has ended.
func TestRejoinAfterDisconnect(t *testing.T) {
	got := reconnect(t, `[join, away, null, join]`, `last.say(away)`)
	if diff := cmp.Diff([]string{"join", "join", "wait", "join", "wait", "join", "goes on"}, got); diff != "" {
		t.Error(diff)
	}
}

// If a node cannot resume the session, the page joins again without a delay.
func TestJoinWithoutResume(t *testing.T) {
	got := reconnect(t, `[join, away, join]`, `last.onclose()`)
	if diff := cmp.Diff([]string{"join", "resume", "join", "goes on"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestJoinAgainWithoutMedia(t *testing.T) {
	for answers, want := range map[string][]string{
		`[blocked, blocked, join]`:          {"join", "join", "join", "started"},
		`[blocked, blocked, blocked, join]`: {"join", "join", "join", "failed: media"},
	} {
		if diff := cmp.Diff(want, reconnect(t, answers, `end("started")`)); diff != "" {
			t.Error(diff)
		}
	}
}

// reconnect makes a page lose its connection and returns the actions that it takes. answers lists the nodes' responses
// in order; null closes the socket, and blocked is a join whose media times out.
func reconnect(t *testing.T, answers, loss string) (got []string) {
	t.Helper()
	node(t, `
		globalThis.HTMLMediaElement = class {};
		const { Session } = await import("./session.js");
		const { Action } = await import("./messages.js");
		const { encode } = await import("./proto.js");
		const log = [], real = setTimeout, later = (f) => real(f, 0);
		const pauses = [300, 1200, 2700]; // delays between reconnect attempts
		globalThis.setTimeout = (f, ms) => {
			if (ms === 15000) return later(f); // the media timeout
			if (!pauses.includes(ms)) return real(f, ms);
			log.push("wait");
			return later(f);
		};
		globalThis.addEventListener = globalThis.removeEventListener = () => {};
		Object.defineProperty(globalThis, "navigator", { value: { onLine: true } });
		globalThis.fetch = () => Promise.reject(new Error("away"));
		globalThis.RTCPeerConnection = class {
			connectionState = last.blocked ? "connecting" : "connected";
			createDataChannel() { return {}; }
			createOffer() { return { sdp: "" }; }
			setLocalDescription() {}
			getStats() { return new Map(); }
			close() {}
		};
		const join = { join: { participant: { sid: "PA_1", identity: "ada" } } }, away = { leave: { reason: 3, action: Action.RECONNECT } };
		const blocked = { ...join };
		const answers = `+answers+`;
		globalThis.WebSocket = class {
			static OPEN = 1;
			readyState = 1;
			constructor(url) {
				log.push(url.searchParams.has("reconnect") ? "resume" : "join");
				globalThis.last = this;
				later(() => {
					this.onopen();
					const first = answers.shift();
					this.blocked = first === blocked;
					if (first) this.say(first);
					else this.onclose();
				});
			}
			say(m) { this.onmessage({ data: encode("SignalResponse", m).slice().buffer }); }
			send() {}
			close() {}
		};
		const end = (why) => {
			process.stdout.write(JSON.stringify([...log, why]));
			process.exit();
		};
		let times = 0;
		const session = new Session({ bases: ["http://paris"], regions: Array(4).fill({ url: "http://paris" }), token: "", region: "", on: {
			state: (name, why) => {
				if (name === "ended") end("ended: " + why.kind);
				if (name === "connected" && ++times === 2) end("goes on");
			},
			change() {}, media() {}, came() {}, measured() {},
		} });
		await session.start().catch((err) => end("failed: " + err.kind));
		`+loss+`;`, nil, &got)
	return got
}
