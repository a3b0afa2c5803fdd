package web

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The page probes a second node of a region only if the first is down, and can still fail over to those that it has not probed.
func TestOneProbePerRegion(t *testing.T) {
	var got [][]string
	node(t, `
		import { byRegion, order, probe } from "./client/regions.js";
		const nodes = ["a1", "a2", "a3", "b1", "b2", "b3", "c1", "c2", "c3"].map((node) => ({ node, region: node[0], url: "http://" + node }));
		const probed = new Set();
		let now = 0;
		performance.now = () => now;
		Math.random = () => 0;
		globalThis.fetch = async ({ host }) => {
			probed.add(host);
			now += host[0] === "a" ? 20 : 10;
			if (host === "b1" || host[0] === "c") throw new Error("down");
		};
		const regions = byRegion(nodes);
		for (const region of regions) await probe(region);
		process.stdout.write(JSON.stringify([[...probed], order(regions[1].url, "http://own", nodes).map((url) => new URL(url).host)]));`, nil, &got)
	want := [][]string{{"a1", "b1", "b2", "c1", "c2"}, {"b2", "own", "a1", "b3", "a2", "a3"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
