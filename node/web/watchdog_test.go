package web

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The page leaves its node only if its own ping is unanswered and another node has lost that node too.
func TestWatchdog(t *testing.T) {
	var got map[string]string
	node(t, `
		const { Watchdog } = await import("./client/watchdog.js");
		let now, tick;
		Object.defineProperty(globalThis, "performance", { value: { now: () => now } });
		globalThis.setInterval = (f) => { tick = f; };
		async function run({ pongs, lost, opening }) {
			let result;
			const regions = ["paris", "lyon"].map((node) => ({ node, url: "http://" + node }));
			const socket = { node: "paris", heard: 0, ping() { if (pongs) this.heard = now; else this.pingedAt = now; } };
			globalThis.fetch = async () => ({ json: async () => lost });
			new Watchdog({
				regions, bases: regions.map((r) => r.url), opening, socket: opening ? null : socket,
				failOver: (base) => { result = base + " at " + now; },
			});
			for (now = 50; now < 3000 && !result; now += 50) {
				tick();
				await new Promise(setImmediate);
			}
			return result ?? "stays";
		}
		process.stdout.write(JSON.stringify({
			"node lost": await run({ lost: ["paris"] }),
			"lost while connecting": await run({ lost: ["paris"], opening: { base: "http://paris", since: 50 } }),
			"own network": await run({ lost: ["brest"] }),
			"partition": await run({ pongs: true, lost: ["paris"] }),
		}));`, nil, &got)
	want := map[string]string{
		"node lost": "http://lyon at 400", "lost while connecting": "http://lyon at 300", "own network": "stays", "partition": "stays",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
